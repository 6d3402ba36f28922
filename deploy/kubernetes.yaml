# Generated from deploy/helm by make generate. docs/kubernetes.md describes it. Put your image into it, and first run:
#   kubectl create secret generic redfence --from-literal=password="$(openssl rand -hex 24)" --from-literal=cluster="$(openssl rand -hex 32)"
# Clients connect to redfence:6379, name redfence:26379 as their Sentinel, or list redfence:6381, :6382 and :6383 as Redlock masters.
---
# Only the nodes, and the Job that creates the cluster, may reach the raft port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "redfence"
  labels:
    app.kubernetes.io/name: redfence
    app.kubernetes.io/instance: "redfence"
spec:
  podSelector:
    matchLabels: {app: "redfence"}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: redis, protocol: TCP}
        - {port: seat-1, protocol: TCP}
        - {port: seat-2, protocol: TCP}
        - {port: seat-3, protocol: TCP}
        - {port: sentinel, protocol: TCP}
        - {port: http, protocol: TCP}
    - ports: [{port: raft, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: {app: "redfence"}
        - podSelector:
            matchLabels: {redfence/init: "redfence"}
---
# A drain takes one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "redfence"
  labels:
    app.kubernetes.io/name: redfence
    app.kubernetes.io/instance: "redfence"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: "redfence"}
---
# Leads to every node that can serve. That includes the seats: a pod's own address drops packets after a restart, and some Redlock clients
# wait for every master.
apiVersion: v1
kind: Service
metadata:
  name: "redfence"
  labels:
    app: "redfence"
    app.kubernetes.io/name: redfence
    app.kubernetes.io/instance: "redfence"
spec:
  selector: {app: "redfence"}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: seat-1, port: 6381, targetPort: seat-1}
    - {name: seat-2, port: 6382, targetPort: seat-2}
    - {name: seat-3, port: 6383, targetPort: seat-3}
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
# Gives each node a name, also before it is ready, since all nodes create the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: redfence-nodes
  labels:
    app: "redfence"
    app.kubernetes.io/name: redfence
    app.kubernetes.io/instance: "redfence"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: "redfence"}
  ports:
    - {name: raft, port: 7379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "redfence"
  labels:
    app: "redfence"
    app.kubernetes.io/name: redfence
    app.kubernetes.io/instance: "redfence"
spec:
  serviceName: redfence-nodes
  replicas: 3
  podManagementPolicy: Parallel # no node is ready without a quorum
  selector:
    matchLabels: {app: "redfence"}
  template:
    metadata:
      labels:
        app: redfence
        app.kubernetes.io/instance: redfence
        app.kubernetes.io/name: redfence
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: "redfence"}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: "redfence"}
      containers:
        - name: redfence
          image: "redfence:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - name: REDFENCE_NODE_ID
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}
            - {name: POD_HOST, value: "$(REDFENCE_NODE_ID).redfence-nodes.$(NAMESPACE).svc"}
            - name: REDFENCE_CLUSTER
              value: "redfence-0=redfence-0.redfence-nodes:7379,redfence-1=redfence-1.redfence-nodes:7379,redfence-2=redfence-2.redfence-nodes:7379"
            - {name: REDFENCE_DATA_DIR, value: /data}
            - {name: REDFENCE_RAFT_LISTEN, value: ":7379"}
            - {name: REDFENCE_LISTEN, value: ":6379"}
            - {name: REDFENCE_ADVERTISE, value: "$(POD_HOST):6379"}
            - {name: REDFENCE_SEATS, value: ":6381,:6382,:6383"}
            - {name: REDFENCE_SEATS_ADVERTISE, value: "$(POD_HOST):6381,$(POD_HOST):6382,$(POD_HOST):6383"}
            - {name: REDFENCE_SENTINEL_LISTEN, value: ":26379"}
            - {name: REDFENCE_SENTINEL_ADVERTISE, value: "$(POD_HOST):26379"}
            - {name: REDFENCE_HTTP_LISTEN, value: ":8379"}
            - {name: REDFENCE_HTTP_ADVERTISE, value: "$(POD_HOST):8379"}
            - {name: REDFENCE_MAXMEMORY, value: "256mb"}
            - name: REDFENCE_PASSWORD
              valueFrom: {secretKeyRef: {name: "redfence", key: "password"}}
            - name: REDFENCE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: "redfence", key: "cluster"}}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: seat-1, containerPort: 6381}
            - {name: seat-2, containerPort: 6382}
            - {name: seat-3, containerPort: 6383}
            - {name: sentinel, containerPort: 26379}
            - {name: http, containerPort: 8379}
            - {name: raft, containerPort: 7379}
          # It also succeeds while the node loads or has no leader: a restart would not help then.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod that isn't ready gets no new connections through the Service, and keeps those that it has.
          readinessProbe:
            httpGet: {path: "/readyz?maxclients", port: http, scheme: HTTP}
            periodSeconds: 2
          # The Service still routes to a pod for a moment after it was told to stop.
          lifecycle:
            preStop:
              sleep: {seconds: 30}
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: "1"
          volumeMounts:
            - {name: data, mountPath: /data}
  # Immutable. It has the defaults that the API server adds, which Argo CD would show as a diff.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        resources:
          requests:
            storage: "10Gi"
      status: {phase: Pending}
---
# Creates the cluster. Once it has completed, nodes that lose their volumes wait for an operator. It is no hook, which --wait would run only
# after the nodes are ready.
apiVersion: batch/v1
kind: Job
metadata:
  name: redfence-init-d0dfb6a0
  labels:
    redfence/init: "redfence"
    app.kubernetes.io/name: redfence
    app.kubernetes.io/instance: "redfence"
spec:
  template:
    metadata:
      labels:
        redfence/init: "redfence"
        app.kubernetes.io/name: redfence
        app.kubernetes.io/instance: "redfence"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      restartPolicy: Never
      containers:
        - name: init
          image: "redfence:latest"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - cluster
            - init
            - --raft-addr=redfence-0.redfence-nodes:7379
            - --wait=720h
          env:
            - name: REDFENCE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: "redfence", key: "cluster"}}
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 250m

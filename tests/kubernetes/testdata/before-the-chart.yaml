# Three nodes, each with a disk of its own. Before:
#   kubectl create secret generic redfence --from-literal=password="$(openssl rand -hex 24)" --from-literal=cluster="$(openssl rand -hex 32)"
# Clients connect to redfence:6379, which leads to every node that can serve. Those that are configured with Redis Sentinels name redfence:26379.
apiVersion: v1
kind: Service
metadata:
  name: redfence
  labels: {app: redfence}
spec:
  selector: {app: redfence}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: sentinel, port: 26379, targetPort: sentinel}
---
# Gives each node a name, also before it is ready, since all nodes create the cluster together. Redlock clients
# list one seat per node: redfence-0.redfence-nodes:6381, redfence-1.redfence-nodes:6382, ...
apiVersion: v1
kind: Service
metadata:
  name: redfence-nodes
  labels: {app: redfence}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redfence}
  ports:
    - {name: raft, port: 7379}
---
# Two of three are needed.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redfence
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: redfence}
---
# Only the nodes may reach the raft port. They also prove to each other that they have the cluster secret.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: redfence
spec:
  podSelector:
    matchLabels: {app: redfence}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: redis}, {port: seat-1}, {port: seat-2}, {port: seat-3}, {port: sentinel}, {port: http}]
    - ports: [{port: raft}]
      from:
        - podSelector:
            matchLabels: {app: redfence}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redfence
  labels: {app: redfence}
spec:
  serviceName: redfence-nodes
  replicas: 3
  podManagementPolicy: Parallel # the cluster is created when all nodes have answered
  selector:
    matchLabels: {app: redfence}
  template:
    metadata:
      labels: {app: redfence}
    spec:
      terminationGracePeriodSeconds: 10
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      # One machine never takes two nodes. Leave this out to try the cluster on a single machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: redfence}
      containers:
        - name: redfence
          image: redfence
          env:
            - name: REDFENCE_NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: REDFENCE_CLUSTER
              value: redfence-0=redfence-0.redfence-nodes:7379,redfence-1=redfence-1.redfence-nodes:7379,redfence-2=redfence-2.redfence-nodes:7379
            - {name: REDFENCE_AUTO_INIT, value: "true"} # as the image of that time did
            - {name: REDFENCE_RAFT_LISTEN, value: ":7379"}
            - {name: REDFENCE_SENTINEL_LISTEN, value: ":26379"}
            # The nodes report names that resolve in every namespace. Clients outside Kubernetes need a Service for each pod, and its
            # addresses here and in REDFENCE_SENTINEL_ADVERTISE.
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: POD_HOST, value: "$(REDFENCE_NODE_ID).redfence-nodes.$(NAMESPACE).svc"}
            - {name: REDFENCE_ADVERTISE, value: "$(POD_HOST):6379"}
            - {name: REDFENCE_SEATS_ADVERTISE, value: "$(POD_HOST):6381,$(POD_HOST):6382,$(POD_HOST):6383"}
            - {name: REDFENCE_HTTP_ADVERTISE, value: "$(POD_HOST):8379"}
            - name: REDFENCE_PASSWORD
              valueFrom: {secretKeyRef: {name: redfence, key: password}}
            - name: REDFENCE_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: redfence, key: cluster}}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: seat-1, containerPort: 6381}
            - {name: seat-2, containerPort: 6382}
            - {name: seat-3, containerPort: 6383}
            - {name: sentinel, containerPort: 26379}
            - {name: raft, containerPort: 7379}
            - {name: http, containerPort: 8379}
          # True also while the node loads or has no leader: a restart would not help then.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod that isn't ready gets no new connections through the Service, and keeps those that it has.
          readinessProbe:
            httpGet: {path: "/readyz?maxclients", port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: "1", memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi

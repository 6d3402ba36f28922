{{- include "redfence.normalize" . }}
{{- include "redfence.checkValues" . }}
{{- include "redfence.checkUpgrade" . }}
{{- $name := include "redfence.name" . }}
{{- $ports := include "redfence.ports" . | fromYaml }}
{{- $mounts := include "redfence.mounts" . | fromYaml }}
{{- $scheme := include "redfence.clientCA" . | empty | ternary "HTTP" "HTTPS" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "redfence.selector" . | nindent 4 }}
    {{- include "redfence.labels" . | nindent 4 }}
  {{- if not .Chart.IsRoot }}
  annotations: {redfence/subchart: {{ quote .Chart.Name }}}
  {{- end }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes }}
  podManagementPolicy: Parallel # no node is ready without a quorum
  selector:
    matchLabels: { {{- include "redfence.selector" . -}} }
  template:
    metadata:
      labels:
        {{- $own := print (include "redfence.selector" .) "\n" (include "redfence.labels" .) | fromYaml }}
        {{- mergeOverwrite $own .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "redfence.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.preStopSeconds 10 }}
      {{- if or .Values.affinity (ne .Values.spread "none") }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      {{- if ne .Values.spread "none" }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { {{- include "redfence.selector" . -}} }
          {{- if eq .Values.spread "zones" }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: { {{- include "redfence.selector" . -}} }
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          {{- if eq .Values.spread "zones" }}
          # With fewer zones than minDomains, maxSkew is the limit of each zone: a minority, whatever runs in the other zones.
          maxSkew: {{ div .Values.nodes 2 }}
          minDomains: 1000
          whenUnsatisfiable: DoNotSchedule
          {{- else }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
          labelSelector:
            matchLabels: { {{- include "redfence.selector" . -}} }
      {{- end }}
      containers:
        - name: redfence
          {{- include "redfence.container" . | nindent 10 }}
          env:
            {{- include "redfence.settings" . | nindent 12 }}
          ports:
            {{- range concat $ports.redis $ports.seats $ports.sentinel $ports.http }}
            - {name: {{ .name }}, containerPort: {{ .port }}}
            {{- end }}
            - {name: raft, containerPort: 7379}
          # It also succeeds while the node loads or has no leader: a restart would not help then.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          # A pod that isn't ready gets no new connections through the Service, and keeps those that it has.
          readinessProbe:
            httpGet: {path: "/readyz?maxclients", port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
          # The Service still routes to a pod for a moment after it was told to stop.
          lifecycle:
            preStop:
              sleep: {seconds: {{ .Values.preStopSeconds }}}
          resources: {{- include "redfence.resources" (list "resources" .Values.resources) | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- range $volume, $_ := $mounts }}
            - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}, readOnly: true}
            {{- end }}
      {{- with $mounts }}
      volumes:
        {{- range $volume, $secret := . }}
        {{- include "redfence.secretVolume" (prepend $secret $volume) | nindent 8 }}
        {{- end }}
      {{- end }}
  # Immutable. It has the defaults that the API server adds, which Argo CD would show as a diff.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "redfence.quantity" .Values.storage.size | quote }}
      status: {phase: Pending}

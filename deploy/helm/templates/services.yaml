{{- include "redfence.normalize" . }}
{{- $name := include "redfence.name" . }}
{{- $ports := include "redfence.ports" . | fromYaml -}}
# Leads to every node that can serve. That includes the seats: a pod's own address drops packets after a restart, and some Redlock clients
# wait for every master.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "redfence.selector" . | nindent 4 }}
    {{- include "redfence.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if .Values.service.preferSameZone }}
  {{- /* Both names mean the same. PreferClose is deprecated, but PreferSameZone depends on a feature gate before 1.35. */}}
  trafficDistribution: {{ semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version | ternary "PreferSameZone" "PreferClose" }}
  {{- end }}
  selector: { {{- include "redfence.selector" . -}} }
  ports:
    {{- range concat $ports.redis $ports.seats $ports.sentinel }}
    - {name: {{ .name }}, port: {{ .port }}, targetPort: {{ .name }}}
    {{- end }}
---
# Gives each node a name, also before it is ready, since all nodes create the cluster together.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "redfence.selector" . | nindent 4 }}
    {{- include "redfence.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{- include "redfence.selector" . -}} }
  ports:
    - {name: raft, port: 7379}

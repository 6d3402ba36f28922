{{- include "redfence.normalize" . }}
{{- $name := include "redfence.name" . }}
{{- $ports := include "redfence.ports" . | fromYaml -}}
# A drain takes one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "redfence.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { {{- include "redfence.selector" . -}} }
{{- if .Values.networkPolicy }}
---
# Only the nodes, and the Job that creates the cluster, may reach the raft port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "redfence.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: { {{- include "redfence.selector" . -}} }
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range concat $ports.redis $ports.seats $ports.sentinel $ports.http }}
        - {port: {{ .name }}, protocol: TCP}
        {{- end }}
    - ports: [{port: raft, protocol: TCP}]
      from:
        - podSelector:
            matchLabels: { {{- include "redfence.selector" . -}} }
        - podSelector:
            matchLabels: {redfence/init: {{ quote $name }}}
{{- end }}

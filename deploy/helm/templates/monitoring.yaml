{{- include "redfence.normalize" . }}
{{- $name := include "redfence.name" . }}
{{- $labels := mergeOverwrite (include "redfence.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: { {{- include "redfence.selector" . -}} }
  podMetricsEndpoints:
    - port: http
      {{- with include "redfence.clientCA" . }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
        ca:
          secret: {name: {{ quote . }}, key: ca.crt}
      {{- end }}
      # The labels that the alerts and the dashboard expect. A pod keeps its name, but not its IP address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: redfence}
        - {action: replace, targetLabel: {{ quote .Values.monitoring.clusterLabel }}, replacement: {{ $.Release.Namespace }}/{{ $name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        {{- range $label, $schedule := dict "hourly" `^(@hourly|\S+ \* \* \* \*)$` "daily" `^(@daily|\S+ [^ *]\S* \* \* \*|\S+ \*/\d+ \* \* \*)$` }}
        {{- if and $.Values.backup.claimName (regexMatch $schedule $.Values.backup.schedule) }}
        - {action: replace, targetLabel: backups, replacement: {{ $label }}}
        {{- end }}
        {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
{{- $grouping := printf "${1} (%s" .Values.monitoring.clusterLabel }}
spec: {{- regexReplaceAll `\b(by|on) \(cluster\b` (.Files.Get "alerts.yaml") $grouping | nindent 2 }}
{{- end }}

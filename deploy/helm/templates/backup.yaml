{{- include "redfence.normalize" . }}
{{- $backup := .Values.backup }}
{{- if $backup.claimName }}
{{- $name := include "redfence.name" . }}
{{- $ca := include "redfence.clientCA" . }}
{{- $port := first (include "redfence.ports" . | fromYaml).redis }}
{{- $password := or $backup.user $backup.password.secretName | empty | ternary .Values.auth.password $backup.password -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "redfence.labels" . | nindent 4 }}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 1800 # a job that hangs would block all later ones
      template:
        metadata:
          labels: {{- include "redfence.labels" . | nindent 12 }}
        spec:
          {{- include "redfence.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "redfence.container" . | nindent 14 }}
              args: [backup, --keep, "{{ int $backup.keep }}", /backup/{{ $name }}]
              env:
                - {name: REDFENCE_ADDR, value: "{{ $port.scheme }}{{ $name }}.{{ .Release.Namespace }}.svc:{{ $port.port }}"}
                {{- with $backup.user }}
                - {name: REDFENCE_USER, value: {{ replace "$" "$$" . | quote }}}
                {{- end }}
                {{- if $password.secretName }}
                {{- include "redfence.secretVariable" (list "REDFENCE_PASSWORD" $password) | nindent 16 }}
                {{- end }}
                {{- if $ca }}
                - {name: REDFENCE_CACERT, value: /secrets/tls/ca.crt}
                {{- end }}
                {{- if $backup.certificateSecretName }}
                - {name: REDFENCE_CERT, value: /secrets/client/tls.crt}
                - {name: REDFENCE_KEY, value: /secrets/client/tls.key}
                {{- end }}
              resources: {{- include "redfence.jobResources" . | nindent 16 }}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                {{- if $ca }}
                - {name: tls, mountPath: /secrets/tls, readOnly: true}
                {{- end }}
                {{- if $backup.certificateSecretName }}
                - {name: client, mountPath: /secrets/client, readOnly: true}
                {{- end }}
          volumes:
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote $backup.claimName }}}
            {{- with $ca }}
            {{- include "redfence.secretVolume" (list "tls" . "ca.crt") | nindent 12 }}
            {{- end }}
            {{- with $backup.certificateSecretName }}
            {{- include "redfence.secretVolume" (list "client" . "tls.crt" "tls.key") | nindent 12 }}
            {{- end }}
{{- end }}

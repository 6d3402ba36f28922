{{/* What the pods of the nodes and of the jobs share. */}}
{{- define "redfence.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- $context := .Values.podSecurityContext }}
{{- range $field, $id := pick $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- if and $.Values.openShift (eq (int $id) 65532) }}{{ $context = omit $context $field }}{{ end }}
{{- end }}
securityContext: {{- toYaml $context | nindent 2 }}
{{- with .Values.serviceAccount.name }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- $secrets := list }}
{{- /* Other charts share global, and may give it any shape. */}}
{{- $global := (.Values.global).imagePullSecrets }}
{{- range kindIs "slice" $global | ternary $global (list $global) | concat .Values.image.pullSecrets | compact }}
{{- $secret := . }}
{{- if kindIs "map" . }}{{ $secret = get . "name" }}{{ end }}
{{- $secrets = include "redfence.string" (list "image.pullSecrets" $secret) | append $secrets }}
{{- end }}
{{- with compact $secrets | uniq }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ dict $field $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "redfence.container" -}}
image: {{ include "redfence.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy | default "IfNotPresent" }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Takes the name of a variable, and a map with secretName and key. */}}
{{- define "redfence.secretVariable" -}}
- name: {{ first . }}
  valueFrom: {secretKeyRef: {name: {{ quote (last .).secretName }}, key: {{ quote (last .).key }}}}
{{- end }}

{{/* Takes the name of a volume, the name of a Secret, and its keys. They are listed, so that a missing key is named in the pod's events. */}}
{{- define "redfence.secretVolume" -}}
- name: {{ index . 0 }}
  secret:
    secretName: {{ index . 1 | quote }}
    defaultMode: 288 # 0440
    items:
      {{- range slice . 2 }}
      - {key: {{ quote . }}, path: {{ quote . }}}
      {{- end }}
{{- end }}

{{/* The Secrets that a node mounts under /secrets, as a YAML map from the volume's name to the Secret's name and keys. */}}
{{- define "redfence.mounts" -}}
{{- with .Values.tls.secretName }}
tls: [{{ quote . }}, tls.crt, tls.key, ca.crt]
{{- end }}
{{- with .Values.tls.clientCASecretName }}
client-ca: [{{ quote . }}, ca.crt]
{{- end }}
{{- with .Values.tls.raftSecretName }}
raft-tls: [{{ quote . }}, tls.crt, tls.key, ca.crt]
{{- end }}
{{- with .Values.auth.users.secretName }}
users: [{{ quote . }}, {{ quote $.Values.auth.users.key }}]
{{- end }}
{{- end }}

{{/*
The defaults of the values that may be absent. Helm removes a value that is null, and --reuse-values brings the values.yaml of the
installed chart, without newer values. A template can't read values.yaml, so tests/chart checks that both agree.
*/}}
{{- define "redfence.defaults" -}}
image: {repository: redfence, tag: "", pullPolicy: IfNotPresent, pullSecrets: []}
fullnameOverride: ""
nodes: 3
seats: 3
init: true
confirmResize: {memory: ""}
spread: zones
leaderPriority: []
{{- /* Within auth and resources, null removes an item. */}}
{{- $secret := kindIs "invalid" .Values.auth | ternary "redfence" "" | quote }}
auth:
  password: {secretName: {{ $secret }}, key: password}
  clusterSecret: {secretName: {{ $secret }}, key: cluster}
  users: {secretName: "", key: users.acl}
resources: {{ kindIs "invalid" .Values.resources | ternary `{requests: {cpu: "1"}, limits: {memory: 1Gi}}` "{requests: {}, limits: {}}" }}
jobResources: {requests: {}, limits: {}}
tls: {fromClusterSecret: false, caSecretName: redfence-ca, names: [], secretName: "", clientCASecretName: "", certificateUsers: false, raftSecretName: ""}
settings: {}
storage: {size: 10Gi, className: ""}
preStopSeconds: 30
networkPolicy: true
commonLabels: {}
service: {annotations: {}}
serviceAccount: {name: ""}
podAnnotations: {}
podLabels: {}
nodeSelector: {}
affinity: {}
tolerations: []
priorityClassName: ""
podSecurityContext: {}
backup: {claimName: "", schedule: "0 * * * *", keep: 48, user: "", password: {secretName: "", key: password}, certificateSecretName: ""}
monitoring: {labels: {}, clusterLabel: cluster}
{{- end }}

{{/* Completes .Values in place, and turns numbers into strings where Kubernetes wants those. Each template file calls it first. */}}
{{- define "redfence.normalize" -}}
{{- $v := .Values }}
{{- include "redfence.fill" (list "" $v (include "redfence.defaults" . | fromYaml)) }}
{{- $maps := pick $v "commonLabels" "podAnnotations" "podLabels" "nodeSelector" }}
{{- range $path, $map := merge (dict "service.annotations" $v.service.annotations "monitoring.labels" $v.monitoring.labels) $maps }}
  {{- range $key, $value := $map }}
    {{- $_ := include "redfence.string" (list (print $path "." $key) $value) | set $map $key }}
  {{- end }}
{{- end }}
{{- range $v.tolerations }}
  {{- if not (kindIs "invalid" .value) }}
    {{- $_ := include "redfence.string" (list "tolerations.value" .value) | set . "value" }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the path of a map, the map, and its defaults. Unlike merge, it keeps false and "". */}}
{{- define "redfence.fill" -}}
{{- $map := index . 1 }}
{{- range $key, $value := $map }}
  {{- if kindIs "invalid" $value }}{{ $_ := unset $map $key }}{{ end }}
{{- end }}
{{- range $key, $default := last . }}
  {{- if not (hasKey $map $key) }}
    {{- $_ := set $map $key $default }}
  {{- else if kindIs "map" $default }}
    {{- include "redfence.fill" (list (print (first $) $key ".") (get $map $key) $default) }}
  {{- else if kindIs "string" $default }}
    {{- $_ := include "redfence.string" (list (print (first $) $key) (get $map $key)) | set $map $key }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the path of a scalar and the scalar, and returns it as a string. Helm reads numbers as floats, which print as 1e+06. */}}
{{- define "redfence.string" -}}
{{- $value := last . }}
{{- if not (kindIs "float64" $value) }}
  {{- $value }}
{{- else if and (eq $value (floor $value)) (lt $value 9007199254740992.0) }}
  {{- int64 $value }}
{{- else }}
  {{- fail (printf "%s was read as the number %v, which may have lost digits: put it in quotes" (first .) $value) }}
{{- end }}
{{- end }}

{{- define "redfence.name" -}}
{{ .Values.fullnameOverride | default (contains "redfence" .Release.Name | ternary .Release.Name (print .Release.Name "-redfence")) }}
{{- end }}

{{/* The selector of the nodes. It is that of every earlier deploy/kubernetes.yaml, since a StatefulSet can't change it. */}}
{{- define "redfence.selector" -}}
app: {{ include "redfence.name" . | quote }}
{{- end }}

{{- define "redfence.labels" -}}
app.kubernetes.io/name: redfence
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "redfence.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | toString) | quote }}
{{- end }}

{{/* With TLS for clients, the Secret whose ca.crt they trust; otherwise nothing. */}}
{{- define "redfence.clientCA" -}}
{{ .Values.tls.fromClusterSecret | ternary .Values.tls.caSecretName .Values.tls.secretName }}
{{- end }}

{{/* The ports for clients as a YAML map of lists, with the preferred port of each kind first. */}}
{{- define "redfence.ports" -}}
{{- $tls := include "redfence.clientCA" . }}
{{- $plain := or (not $tls) .Values.tls.keepPlain }}
{{- range $kind, $number := dict "redis" 6379 "sentinel" 26379 }}
{{ $kind }}:
  {{- if $tls }}
  - {name: {{ $kind }}-tls, port: {{ add1 $number }}, scheme: "tls://"}
  {{- end }}
  {{- if $plain }}
  - {name: {{ $kind }}, port: {{ $number }}, scheme: ""}
  {{- end }}
{{- end }}
seats:
  {{- range until (int .Values.seats) }}
  - {name: seat-{{ add1 . }}, port: {{ add 6381 . }}, scheme: "{{ if not $plain }}tls://{{ end }}"}
  {{- end }}
http:
  - {name: http, port: 8379, scheme: "{{ if $tls }}tls://{{ end }}"}
{{- end }}

{{/* Takes a host and a list of ports, and returns their addresses as a setting. */}}
{{- define "redfence.addresses" -}}
{{ range $i, $p := last . }}{{ if $i }},{{ end }}{{ $p.scheme }}{{ first $ }}:{{ $p.port }}{{ end }}
{{- end }}

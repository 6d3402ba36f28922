{{/*
The resources of a job. They have the fields of the nodes', which a quota may require. The amounts are small, so that the job fits beside
a node, unless a LimitRange could refuse that.
*/}}
{{- define "redfence.jobResources" -}}
{{- if or .Values.jobResources.requests .Values.jobResources.limits }}
  {{- include "redfence.resources" (list "jobResources" .Values.jobResources) }}
{{- else }}
  {{- $r := include "redfence.resources" (list "resources" (omit .Values.resources "claims")) | fromYaml }}
  {{- if not (include "redfence.limitsSmallPods" .) }}
    {{- range $amounts := $r }}
      {{- range $name, $most := dict "cpu" "250m" "memory" "256Mi" }}
        {{- if gt (get $amounts $name | default 0 | include "redfence.millis" | int64) (include "redfence.millis" $most | int64) }}
          {{- $_ := set $amounts $name $most }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- toYaml $r }}
{{- end }}
{{- end }}

{{/* Returns a text unless the namespace's LimitRanges, as far as Helm can see them, admit any small pod. */}}
{{- define "redfence.limitsSmallPods" -}}
{{- range (lookup "v1" "LimitRange" .Release.Namespace "").items }}
  {{- range .spec.limits }}
    {{- $bindsPods := ne .type "PersistentVolumeClaim" }}
    {{- if and $bindsPods (or .min .maxLimitRequestRatio) }}true{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes the name of a value with resources, and that value. Returns the resources of a container. */}}
{{- define "redfence.resources" -}}
{{- $path := first . }}
{{- $r := deepCopy (last .) }}
{{- range $name, $limit := $r.limits }}
  {{- $request := get $r.requests $name | default 0 }}
  {{- if gt (include "redfence.millis" $request | int64) (include "redfence.millis" $limit | int64) }}
    {{- /* Only the default request yields to a limit. */}}
    {{- if not (and (eq $name "cpu") (deepEqual $request "1")) }}
      {{- fail (printf "%s.requests.%s=%v is above %s.limits.%s=%v: lower the request or raise the limit" $path $name $request $path $name $limit) }}
    {{- end }}
    {{- $_ := set $r.requests $name $limit }}
  {{- end }}
{{- end }}
{{- range $kind, $map := pick $r "limits" "requests" }}
  {{- range $name, $quantity := $map }}
    {{- $_ := include "redfence.quantity" $quantity | set $map $name }}
  {{- else }}
    {{- $_ := unset $r $kind }}
  {{- end }}
{{- end }}
{{- if not $r.claims }}
  {{- $_ := unset $r "claims" }}
{{- end }}
{{- toYaml $r }}
{{- end }}

{{/* Takes a quantity, such as 500m, 1.5Gi or 2, and returns it in thousandths. */}}
{{- define "redfence.millis" -}}
{{- $unit := toString . | regexFind "[mkKMGT]i?$" }}
{{- $factor := get (dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776) $unit }}
{{- mulf (toString . | trimSuffix $unit) $factor 1000 | ceil | int64 }}
{{- end }}

{{/* Takes a quantity, and returns it in whole MiB. */}}
{{- define "redfence.mebibytes" -}}
{{ div (include "redfence.millis" .) 1048576000 }}
{{- end }}

{{/* Takes a quantity, and returns it as the API server stores it: 500m for 0.5, and 1536Mi for 1.5Gi. */}}
{{- define "redfence.quantity" -}}
{{- $n := include "redfence.millis" . | int64 }}
{{- $unit := "m" }}
{{- range toString . | hasSuffix "i" | ternary (list "" "Ki" "Mi" "Gi" "Ti") (list "" "k" "M" "G" "T") }}
  {{- $factor := hasSuffix "i" . | ternary 1024 1000 }}
  {{- if mod $n $factor }}{{ break }}{{ end }}
  {{- $n = div $n $factor }}
  {{- $unit = . }}
{{- end }}
{{- $n }}{{ if $n }}{{ $unit }}{{ end }}
{{- end }}

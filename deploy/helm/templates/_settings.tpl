{{/* The variables of a node. */}}
{{- define "redfence.settings" -}}
{{- $name := include "redfence.name" . }}
{{- $ports := include "redfence.ports" . | fromYaml -}}
- name: REDFENCE_NODE_ID
  valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
- name: NAMESPACE
  valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}
- {name: POD_HOST, value: "$(REDFENCE_NODE_ID).{{ $name }}-nodes.$(NAMESPACE).svc"}
- name: REDFENCE_CLUSTER
  value: "{{ range until (int .Values.nodes) }}{{ if . }},{{ end }}{{ $name }}-{{ . }}={{ $name }}-{{ . }}.{{ $name }}-nodes:7379{{ end }}"
- {name: REDFENCE_DATA_DIR, value: /data}
- {name: REDFENCE_RAFT_LISTEN, value: ":7379"}
{{- range list (list "LISTEN" "" $ports.redis) (list "SEATS" "SEATS_" $ports.seats) (list "SENTINEL_LISTEN" "SENTINEL_" $ports.sentinel) (list "HTTP_LISTEN" "HTTP_" $ports.http) }}
- {name: REDFENCE_{{ index . 0 }}, value: "{{ include "redfence.addresses" (list "" (last .)) }}"}
- {name: REDFENCE_{{ index . 1 }}ADVERTISE, value: "{{ include "redfence.addresses" (list "$(POD_HOST)" (last .)) }}"}
{{- end }}
- {name: REDFENCE_MAXMEMORY, value: "{{ div (include "redfence.mebibytes" .Values.resources.limits.memory) 4 }}mb"}
{{- with .Values.leaderPriority }}
- {name: REDFENCE_LEADER_PRIORITY, value: "{{ range $i, $p := . }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}={{ $p }}{{ end }}"}
{{- end }}
{{- include "redfence.security" . }}
{{- range $setting, $value := .Values.settings }}
{{- /* Kubernetes would expand $(NAME). */}}
{{- $text := include "redfence.string" (list (print "settings." $setting) $value) | replace "$" "$$" }}
- {name: REDFENCE_{{ $setting | upper | replace "-" "_" }}{{ with $text }}, value: {{ quote . }}{{ end }}}
{{- end }}
{{- end }}

{{- define "redfence.security" -}}
{{- if .Values.auth.password.secretName }}
{{ include "redfence.secretVariable" (list "REDFENCE_PASSWORD" .Values.auth.password) }}
{{- end }}
{{- if .Values.auth.clusterSecret.secretName }}
{{ include "redfence.secretVariable" (list "REDFENCE_CLUSTER_SECRET" .Values.auth.clusterSecret) }}
{{- end }}
{{- if .Values.auth.users.secretName }}
- {name: REDFENCE_ACL_FILE, value: {{ print "/secrets/users/" .Values.auth.users.key | quote }}}
{{- end }}
{{- if .Values.tls.secretName }}
- {name: REDFENCE_TLS_CERT_FILE, value: /secrets/tls/tls.crt}
- {name: REDFENCE_TLS_KEY_FILE, value: /secrets/tls/tls.key}
{{- else if .Values.tls.fromClusterSecret }}
{{- $names := list "$(POD_HOST).cluster.local" }}
{{- range $service := list (include "redfence.name" .) (print (include "redfence.name" .) "-nodes") }}
{{- range list "" ".$(NAMESPACE)" ".$(NAMESPACE).svc" ".$(NAMESPACE).svc.cluster.local" }}{{ $names = print $service . | append $names }}{{ end }}
{{- end }}
- {name: REDFENCE_TLS_NAMES, value: {{ concat $names .Values.tls.names | join "," | quote }}}
{{- end }}
{{- if include "redfence.clientCA" . }}
# For commands under kubectl exec.
- {name: REDFENCE_ADDR, value: "tls://$(POD_HOST):6380"}
{{- end }}
{{- if .Values.tls.secretName }}
- {name: REDFENCE_CACERT, value: /secrets/tls/ca.crt}
{{- end }}
{{- if .Values.tls.clientCASecretName }}
- {name: REDFENCE_TLS_CLIENT_CA_FILE, value: /secrets/client-ca/ca.crt}
- {name: REDFENCE_TLS_CERTIFICATE_USERS, value: "{{ .Values.tls.certificateUsers }}"}
{{- end }}
{{- if .Values.tls.raftSecretName }}
- {name: REDFENCE_RAFT_TLS_CERT_FILE, value: /secrets/raft-tls/tls.crt}
- {name: REDFENCE_RAFT_TLS_KEY_FILE, value: /secrets/raft-tls/tls.key}
- {name: REDFENCE_RAFT_TLS_CA_FILE, value: /secrets/raft-tls/ca.crt}
{{- end }}
{{- end }}

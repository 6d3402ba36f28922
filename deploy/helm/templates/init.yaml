{{- include "redfence.normalize" . }}
{{- $name := include "redfence.name" . }}
{{- /* An upgrade has the Job only if it repairs an install whose Job has never succeeded. */}}
{{- $isNew := .Release.IsInstall }}
{{- if not (or $isNew (lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "status" "readyReplicas" 0)) }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (eq (dig "labels" "redfence/init" "" .metadata) $name) (not (dig "status" "succeeded" 0 .)) }}{{ $isNew = true }}{{ end }}
{{- end }}
{{- end }}
{{- if and .Values.init $isNew }}
{{- $pod := include "redfence.initPod" . -}}
# Creates the cluster. Once it has completed, nodes that lose their volumes wait for an operator. It is no hook, which --wait would run only
# after the nodes are ready.
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* The pod of a Job is immutable. */}}
  name: {{ $name }}-init-{{ sha256sum $pod | trunc 8 }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    redfence/init: {{ quote $name }}
    {{- include "redfence.labels" . | nindent 4 }}
spec:
  template: {{- $pod | nindent 4 }}
{{- end }}

{{- define "redfence.initPod" -}}
{{- $name := include "redfence.name" . -}}
metadata:
  labels:
    redfence/init: {{ quote $name }}
    {{- include "redfence.labels" . | nindent 4 }}
spec:
  {{- include "redfence.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: init
      {{- include "redfence.container" . | nindent 6 }}
      args:
        - cluster
        - init
        - --raft-addr={{ $name }}-0.{{ $name }}-nodes:7379
        - --wait=720h
        {{- if .Values.tls.raftSecretName }}
        - --raft-tls-cert-file=/secrets/raft-tls/tls.crt
        - --raft-tls-key-file=/secrets/raft-tls/tls.key
        - --raft-tls-ca-file=/secrets/raft-tls/ca.crt
        {{- end }}
      {{- if .Values.auth.clusterSecret.secretName }}
      env:
        {{- include "redfence.secretVariable" (list "REDFENCE_CLUSTER_SECRET" .Values.auth.clusterSecret) | nindent 8 }}
      {{- end }}
      resources: {{- include "redfence.jobResources" . | nindent 8 }}
  {{- with .Values.tls.raftSecretName }}
      volumeMounts:
        - {name: raft-tls, mountPath: /secrets/raft-tls, readOnly: true}
  volumes:
    {{- include "redfence.secretVolume" (list "raft-tls" . "tls.crt" "tls.key" "ca.crt") | nindent 4 }}
  {{- end }}
{{- end }}

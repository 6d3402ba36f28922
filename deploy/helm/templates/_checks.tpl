{{/* Refuses values that the schema allows, and that would harm the cluster or keep it from starting. */}}
{{- define "redfence.checkValues" -}}
{{- $v := .Values }}
{{- $name := include "redfence.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,43}[a-z0-9])?$" $name) }}
{{- fail (printf "%q can't name the Service and the pods: set fullnameOverride to at most 45 of a-z, 0-9 and -, with a letter first" $name) }}
{{- end }}
{{- if not (has (int $v.nodes) (list 3 5)) }}
{{- fail (printf "nodes=%v: set 3 or 5. An even number survives no more failures than the odd one below it, and one node survives none" $v.nodes) }}
{{- end }}
{{- if not (has (int $v.seats) (list 3 5)) }}
{{- fail (printf "seats=%v: set 3 or 5, the number of masters that your Redlock clients list" $v.seats) }}
{{- end }}
{{- if gt (len $v.leaderPriority) (int $v.nodes) }}
{{- fail (printf "leaderPriority has %d items: give at most one for each of the %v nodes" (len $v.leaderPriority) $v.nodes) }}
{{- end }}
{{- if not $v.resources.limits.memory }}
{{- fail "resources.limits.memory can't be removed: maxmemory is a quarter of it" }}
{{- end }}
{{- $memory := include "redfence.mebibytes" $v.resources.limits.memory | int }}
{{- if lt $memory 192 }}
{{- fail (printf "resources.limits.memory is %d MiB: set at least 192Mi, or the kernel may kill the nodes" $memory) }}
{{- end }}
{{- include "redfence.checkSubchart" . }}
{{- include "redfence.checkOverridden" . }}
{{- include "redfence.checkSecurity" . }}
{{- end }}

{{/* The settings that follow from the chart, as a YAML map from a pattern to the advice. */}}
{{- define "redfence.ownSettings" -}}
maxmemory: it is a quarter of resources.limits.memory
seats: set seats
leader-priority: set leaderPriority
data-dir: the data is in /data, on the volume of storage
node-id|cluster|join: the members are the pods, so set nodes
.*listen|.*advertise: the addresses are those of the pods and their Services
(password|cluster-secret)(-file)?|acl-file: name a Secret in auth
.*tls-.*(file|users|names): see the values of tls
auto-init: a Job creates the cluster, so set init
config: it mounts no settings file, so put each key into settings
{{- end }}

{{/* Refuses values that the chart would override. */}}
{{- define "redfence.checkOverridden" -}}
{{- $v := .Values }}
{{- range $pattern, $advice := include "redfence.ownSettings" . | fromYaml }}
{{- range $setting, $_ := $v.settings }}
{{- if regexMatch (print "^(" $pattern ")$") $setting }}
{{- fail (printf "settings.%s belongs to the chart: %s" $setting $advice) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (hasKey $v.podLabels "app") (ne $v.podLabels.app (include "redfence.name" .)) }}
{{- fail "podLabels.app belongs to the chart, which selects the pods by that label: remove it" }}
{{- end }}
{{- if and (hasKey $v.affinity "podAntiAffinity") (ne $v.spread "none") }}
{{- fail (printf "spread=%s sets affinity.podAntiAffinity: set spread=none to use your own" $v.spread) }}
{{- end }}
{{- range $label, $_ := pick $v.commonLabels "app" "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
{{- fail (printf "commonLabels.%s belongs to the chart, which finds its objects by that label" $label) }}
{{- end }}
{{- end }}

{{- define "redfence.checkSubchart" -}}
{{- if deepEqual .Values.enabled false }}
{{- fail (printf "enabled=false takes effect only in a parent chart whose dependency has `condition: %s.enabled`" .Chart.Name) }}
{{- end }}
{{- /* .Release is the only map that all subcharts share. */}}
{{- $name := include "redfence.name" . }}
{{- $owner := get .Release (print "redfence/" $name) | default .Template.BasePath }}
{{- if ne $owner .Template.BasePath }}
{{- fail (printf "%s and %s both name their cluster %s: set fullnameOverride for the new one" (dir $owner) (dir .Template.BasePath) $name) }}
{{- end }}
{{- $_ := set .Release (print "redfence/" $name) $owner }}
{{- end }}

{{- define "redfence.checkSecurity" -}}
{{- $v := .Values }}
{{- $mTLS := $v.tls.clientCASecretName }}
{{- if not (or $v.auth.password.secretName $v.auth.users.secretName (and $mTLS (not $v.tls.keepPlain))) }}
{{- fail "clients would need no login: set auth.password.secretName, auth.users.secretName, or tls.clientCASecretName without tls.keepPlain" }}
{{- end }}
{{- $secret := and $v.auth.clusterSecret.secretName (not (get $v.settings "cluster-secret-optional")) }}
{{- if not (or $secret (and $v.tls.raftSecretName (not (get $v.settings "raft-tls-optional")))) }}
{{- fail "any pod could join the cluster: set auth.clusterSecret.secretName or tls.raftSecretName, and make one optional only while the other is required" }}
{{- end }}
{{- if and $v.tls.fromClusterSecret (or $v.tls.secretName (not $v.auth.clusterSecret.secretName) (not $v.tls.caSecretName)) }}
{{- fail "tls.fromClusterSecret needs auth.clusterSecret.secretName and tls.caSecretName, and replaces tls.secretName" }}
{{- end }}
{{- if and $v.tls.names (not $v.tls.fromClusterSecret) }}
{{- fail "tls.names needs tls.fromClusterSecret: a certificate of your own has its names already" }}
{{- end }}
{{- if and $mTLS (not (include "redfence.clientCA" .)) }}
{{- fail "tls.clientCASecretName needs tls.secretName or tls.fromClusterSecret, the certificate of the nodes" }}
{{- end }}
{{- if and $v.tls.certificateUsers (not $mTLS) }}
{{- fail "tls.certificateUsers needs tls.clientCASecretName" }}
{{- end }}
{{- if and $mTLS (eq $mTLS $v.tls.raftSecretName) }}
{{- fail "tls.clientCASecretName and tls.raftSecretName are one Secret, so each client could act as a node: give the clients another CA" }}
{{- end }}
{{- if and $v.service.preferSameZone (semverCompare "<1.31.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "service.preferSameZone needs Kubernetes 1.31: by default, earlier versions drop a Service's trafficDistribution" }}
{{- end }}
{{- if $v.backup.claimName }}
{{- if ne (empty $mTLS) (empty $v.backup.certificateSecretName) }}
{{- fail "the backup job needs a client certificate if, and only if, the nodes ask for one: set both or neither of backup.certificateSecretName and tls.clientCASecretName" }}
{{- end }}
{{- if not (or $mTLS $v.backup.password.secretName (and (not $v.backup.user) $v.auth.password.secretName)) }}
{{- fail "the backup job has no password: set backup.user and backup.password.secretName" }}
{{- end }}
{{- end }}
{{- end }}

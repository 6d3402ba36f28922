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
{{- $memory := include "redfence.mebibytes" $v.resources.limits.memory | int }}
{{- if lt $memory 192 }}
{{- fail (printf "resources.limits.memory is %d MiB: set at least 192Mi, or the kernel may kill the nodes" $memory) }}
{{- end }}
{{- range $setting, $value := dict "maxmemory" "it is a quarter of resources.limits.memory" "seats" "set seats" "leader-priority" "set leaderPriority" }}
{{- if hasKey $v.settings $setting }}
{{- fail (printf "settings.%s belongs to the chart: %s" $setting $value) }}
{{- end }}
{{- end }}
{{- include "redfence.checkSecurity" . }}
{{- end }}

{{- define "redfence.checkSecurity" -}}
{{- $v := .Values }}
{{- $mTLS := $v.tls.clientCASecretName }}
{{- if not (or $v.auth.password.secretName $v.auth.users.secretName (and $mTLS (not $v.tls.keepPlain))) }}
{{- fail "clients would need no login: set auth.password.secretName, auth.users.secretName, or tls.clientCASecretName without tls.keepPlain" }}
{{- end }}
{{- if not (or $v.auth.clusterSecret.secretName $v.tls.raftSecretName) }}
{{- fail "any pod could join the cluster: set auth.clusterSecret.secretName or tls.raftSecretName" }}
{{- end }}
{{- if and $mTLS (not $v.tls.secretName) }}
{{- fail "tls.clientCASecretName needs tls.secretName, the certificate of the nodes" }}
{{- end }}
{{- if and $v.tls.certificateUsers (not $mTLS) }}
{{- fail "tls.certificateUsers needs tls.clientCASecretName" }}
{{- end }}
{{- if and $mTLS (eq $mTLS $v.tls.raftSecretName) }}
{{- fail "tls.clientCASecretName and tls.raftSecretName are one Secret, so each client could act as a node: give the clients another CA" }}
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

{{/* Compares the values with the StatefulSet that runs. helm template sees none. */}}
{{- define "redfence.checkUpgrade" -}}
{{- $name := include "redfence.name" . }}
{{- $v := .Values }}
{{- $docs := "https://github.com/redfence/redfence/blob/main/docs/kubernetes.md" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $env := dict "REDFENCE_SEATS" ":6381,:6382,:6383" }}
{{- range (first .spec.template.spec.containers).env }}
{{- $_ := set $env .name .value }}
{{- end }}
{{- $nodes := len (splitList "," $env.REDFENCE_CLUSTER) }}
{{- if and (ne $nodes (int $v.nodes)) (ne (int $v.confirmResize.nodes) (int $v.nodes)) }}
{{- $way := lt $nodes (int $v.nodes) | ternary "Check that all nodes are ready" "The quorum would be lost. First stop the last pod and run `redfence cluster remove` for it, one pod at a time" }}
{{- fail (printf "the cluster has %d nodes, not %v. %s. Then set confirmResize.nodes=%v: %s#resizing" $nodes $v.nodes $way $v.nodes $docs) }}
{{- end }}
{{- $seats := len (splitList "," $env.REDFENCE_SEATS) }}
{{- if and (ne $seats (int $v.seats)) (ne (int $v.confirmResize.seats) (int $v.seats)) }}
{{- fail (printf "the cluster has %d seats, and a node with %v would not start. First stop the Redlock clients and send `REDFENCE SEATS %v CLIENTS-STOPPED`. Then set confirmResize.seats=%v: %s#resizing" $seats $v.seats $v.seats $v.seats $docs) }}
{{- end }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- if ne ($claim.storageClassName | default "") $v.storage.className }}
{{- fail (printf "the volumes have the class %q, which a StatefulSet can't change: %s#volumes" ($claim.storageClassName | default "") $docs) }}
{{- end }}
{{- if ne (include "redfence.mebibytes" $claim.resources.requests.storage) (include "redfence.mebibytes" $v.storage.size) }}
{{- fail (printf "the volumes have the size %s, which a StatefulSet can't change: %s#volumes" $claim.resources.requests.storage $docs) }}
{{- end }}
{{- range list (list "REDFENCE_RAFT_TLS_CERT_FILE" $v.tls.raftSecretName "raft-tls-optional") (list "REDFENCE_CLUSTER_SECRET" $v.auth.clusterSecret.secretName "cluster-secret-optional") }}
{{- $had := hasKey $env (first .) }}
{{- $has := not (empty (index . 1)) }}
{{- $wasOptional := eq (print "REDFENCE_" (last .) | upper | replace "-" "_" | get $env | toString) "true" }}
{{- if or (and $has (not $had) (not (get $v.settings (last .)))) (and $had (not $has) (not $wasOptional)) }}
{{- fail (printf "a restarted node and the others would refuse each other. This change takes two upgrades, the first with settings.%s=true: %s#changing-to-tls" (last .) $docs) }}
{{- end }}
{{- end }}
{{- end }}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-%v" $name $v.nodes) }}
{{- fail (printf "the volume %s exists, so the cluster has more than %v nodes. Set nodes=5, or remove the other nodes first: %s#resizing" .metadata.name $v.nodes $docs) }}
{{- end }}
{{- end }}

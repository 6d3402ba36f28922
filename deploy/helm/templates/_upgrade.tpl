{{/* Refuses changes that would harm the cluster that runs. helm template sees none. */}}
{{- define "redfence.checkUpgrade" -}}
{{- $name := include "redfence.name" . }}
{{- $docs := "https://github.com/redfence/redfence/blob/main/docs/kubernetes.md" }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- if eq .metadata.name $name }}
{{- $env := dict "REDFENCE_SEATS" ":6381,:6382,:6383" "REDFENCE_LISTEN" ":6379" }}
{{- range (first .spec.template.spec.containers).env }}
{{- $_ := set $env .name .value }}
{{- end }}
{{- $change := dict "Values" $.Values "running" . "env" $env "docs" $docs }}
{{- include "redfence.checkResize" $change }}
{{- include "redfence.checkStorage" $change }}
{{- include "redfence.checkTLSChange" $change }}
{{- else if and (eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "redfence") (eq (dig "labels" "app.kubernetes.io/instance" "" .metadata) $.Release.Name) }}
{{- /* A release has one cluster for each alias of this chart. */}}
{{- $otherAlias := and (not $.Chart.IsRoot) (ne (dig "annotations" "redfence/subchart" $.Chart.Name .metadata) $.Chart.Name) }}
{{- if not (or $otherAlias (lookup "apps/v1" "StatefulSet" $.Release.Namespace $name)) }}
{{- fail (printf "under the name %s an empty cluster would replace this one, and grant its locks again: set fullnameOverride=%s" $name .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-%v" $name .Values.nodes) }}
{{- fail (printf "the volume %s exists, so the cluster has more than %v nodes. Set nodes=5, or remove the other nodes first: %s#resizing" .metadata.name $.Values.nodes $docs) }}
{{- end }}
{{- end }}

{{- define "redfence.checkResize" -}}
{{- $v := .Values }}
{{- $nodes := len (splitList "," .env.REDFENCE_CLUSTER) }}
{{- if and (ne $nodes (int $v.nodes)) (ne (int $v.confirmResize.nodes) (int $v.nodes)) }}
{{- $way := lt $nodes (int $v.nodes) | ternary "Check that all nodes are ready" "The quorum would be lost. First stop the last pod and run `redfence cluster remove` for it, one pod at a time" }}
{{- fail (printf "the cluster has %d nodes, not %v. %s. Then set confirmResize.nodes=%v: %s#resizing" $nodes $v.nodes $way $v.nodes .docs) }}
{{- end }}
{{- $seats := len (splitList "," .env.REDFENCE_SEATS) }}
{{- if and (ne $seats (int $v.seats)) (ne (int $v.confirmResize.seats) (int $v.seats)) }}
{{- fail (printf "the pods have %d seats, and a node with %v would not start. First stop the Redlock clients and send `REDFENCE SEATS %v CLIENTS-STOPPED`. Then set confirmResize.seats=%v: %s#resizing" $seats $v.seats $v.seats $v.seats .docs) }}
{{- end }}
{{- $memory := include "redfence.string" (list "resources.limits.memory" $v.resources.limits.memory) }}
{{- $maxmemory := div (include "redfence.mebibytes" $memory) 4 }}
{{- if and (lt $maxmemory (get .env "REDFENCE_MAXMEMORY" | toString | trimSuffix "mb" | int64)) (ne $v.confirmResize.memory $memory) }}
{{- fail (printf "maxmemory would fall to %d MiB, and a cluster with more data grants no lock. Check used_memory_dataset in INFO, then set confirmResize.memory=%s" $maxmemory $memory) }}
{{- end }}
{{- end }}

{{- define "redfence.checkStorage" -}}
{{- $claim := (first .running.spec.volumeClaimTemplates).spec }}
{{- if ne ($claim.storageClassName | default "") .Values.storage.className }}
{{- fail (printf "the volumes have the class %q, which a StatefulSet can't change: %s#volumes" ($claim.storageClassName | default "") .docs) }}
{{- end }}
{{- if ne (include "redfence.mebibytes" $claim.resources.requests.storage) (include "redfence.mebibytes" .Values.storage.size) }}
{{- fail (printf "the volumes have the size %s, which a StatefulSet can't change: %s#volumes" $claim.resources.requests.storage .docs) }}
{{- end }}
{{- $store := get .env "REDFENCE_LOG_STORE" | default "wal" }}
{{- if ne $store (get .Values.settings "log-store" | default "wal") }}
{{- fail (printf "a node can't change the format of its log: set settings.log-store=%s, or see %s#volumes" $store .docs) }}
{{- end }}
{{- end }}

{{- define "redfence.checkTLSChange" -}}
{{- $v := .Values }}
{{- $listen := splitList "," .env.REDFENCE_LISTEN }}
{{- $tls := include "redfence.clientCA" . }}
{{- $keepsPlain := and (has ":6379" $listen) (or (not $tls) $v.tls.keepPlain) }}
{{- if not (or $keepsPlain (and (has "tls://:6380" $listen) $tls)) }}
{{- fail (printf "the clients' only port would close. This change takes two upgrades, the first with tls.keepPlain=true: %s#changing-to-tls" .docs) }}
{{- end }}
{{- $status := .running.status }}
{{- $rolledOut := and (eq (int $status.observedGeneration) (int .running.metadata.generation)) (eq (int $status.updatedReplicas) (int .running.spec.replicas)) }}
{{- range list (list "REDFENCE_RAFT_TLS_CERT_FILE" $v.tls.raftSecretName "raft-tls-optional") (list "REDFENCE_CLUSTER_SECRET" $v.auth.clusterSecret.secretName "cluster-secret-optional") }}
{{- $had := hasKey $.env (first .) }}
{{- $has := not (empty (index . 1)) }}
{{- $wasOptional := eq (print "REDFENCE_" (last .) | upper | replace "-" "_" | get $.env | toString) "true" }}
{{- $isOptional := get $v.settings (last .) }}
{{- if or (and $has (not $had) (not $isOptional)) (and $had (not $has) (not $wasOptional)) }}
{{- fail (printf "a restarted node and the others would refuse each other. This change takes two upgrades, the first with settings.%s=true: %s#changing-to-tls" (last .) $.docs) }}
{{- end }}
{{- if and $wasOptional (not $isOptional) (not $rolledOut) }}
{{- fail (printf "not all pods have settings.%s=true yet: wait for `kubectl rollout status`, or undo that upgrade with `helm rollback`" (last .)) }}
{{- end }}
{{- end }}
{{- end }}

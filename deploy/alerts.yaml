# Alerts for Prometheus, over the metrics of all nodes and proxies. If one Prometheus watches several clusters, give those of each a label
# "cluster". docs/operations.md says what to do about each alert.
#
# increase() ignores the first value of a series. So a rule for which one event is enough also looks at nodes that have just started.
groups:
  - name: redfence
    rules:
      # Dead nodes have no metrics. So a cluster counts if it has targets in the job "redfence", or had metrics in the last day: its
      # targets may have left service discovery. The last line is for a Prometheus that knows no cluster at all.
      - alert: RedfenceWithoutLeader
        expr: |
          (
            count by (cluster) (up{job="redfence"} or max_over_time(redfence_has_leader[1d]))
            unless on (cluster) redfence_has_leader == 1
          )
          or on () absent(redfence_has_leader)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: No node answers and knows a leader; no lock is granted, extended or released.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencewithoutleader
      - alert: RedfenceNoNodeReady
        expr: max by (cluster) (redfence_ready) == 0 and max by (cluster) (redfence_has_leader) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster has a leader, but no node is ready; commands hang or fail.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencenonodeready
      - alert: RedfenceNodeWithoutLeader
        expr: increase(redfence_leaderless_seconds_total[10m]) > 30
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was without a leader for {{ $value | printf \"%.0f\" }} s of ten minutes, and its clients waited."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencenodewithoutleader
      - alert: RedfenceNodeGone
        expr: max by (cluster) (redfence_members) - sum by (cluster) (redfence_ready) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the cluster's members can't serve; one more may cost the majority."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencenodegone
      # A difference may expire with its key before the next scrape, so the counter matters, too.
      - alert: RedfenceReplicasDiverged
        expr: count by (cluster) (redfence_members_diverged > 0 or increase(redfence_hash_mismatches_total[10m]) > 0)
        labels: {severity: critical}
        annotations:
          summary: The replicas have different states; a lock may have two holders.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencereplicasdiverged
      - alert: RedfenceLeaderChanges
        expr: sum by (cluster) (increase(redfence_terms_led_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: The leader changed {{ $value | printf "%.0f" }} times in 15 minutes, and leases became longer each time.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceleaderchanges
      - alert: RedfenceNodeLags
        expr: redfence_member_lag_entries > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has been {{ $value }} entries behind for ten minutes."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencenodelags
      - alert: RedfenceLosesTime
        expr: increase(redfence_lost_time_seconds_total[10m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} stood still for {{ $value | printf \"%.0f\" }} s of ten minutes: leases last longer by that."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencelosestime
      - alert: RedfenceClockOffset
        expr: max by (cluster, node) (abs(redfence_member_clock_offset_seconds)) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The wall clock of {{ $labels.node }} differs from TIME by {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceclockoffset
      - alert: RedfenceSlowCommits
        expr: histogram_quantile(0.9, sum by (cluster, le) (rate(redfence_commit_seconds_bucket[10m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One commit in ten takes {{ $value | humanizeDuration }} and more, and every lock waits for it.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceslowcommits
      - alert: RedfenceLongWaits
        expr: histogram_quantile(0.9, sum by (cluster, le) (rate(redfence_lock_wait_seconds_bucket[10m]))) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One in ten waits for a lock lasts {{ $value | humanizeDuration }} or more.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencelongwaits
      # RedfenceLongWaits counts a wait only when it ends. --standby-prefixes excludes the locks of elections.
      - alert: RedfenceLockStuck
        expr: max by (cluster) (redfence_lock_oldest_wait_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A client has waited {{ $value | humanizeDuration }} for a lock; if it is a standby, set --standby-prefixes.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencelockstuck
      # Each node counts the overruns of the whole cluster, so the others report one that a restarted node misses.
      - alert: RedfenceLockOverrun
        expr: max by (cluster) (increase(redfence_lock_overruns_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A client released or extended a lock after its lease had expired; two clients may have worked at once.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencelockoverrun
      - alert: RedfenceHistoryWritesFail
        expr: |
          increase(redfence_history_write_errors_total[10m]) > 0
          or redfence_history_write_errors_total > 0 and on (cluster, instance) time() - process_start_time_seconds < 600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't write its history of incidents, and loses the unsaved records if it restarts."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencehistorywritesfail
      # More than ten locks, and more than a tenth of all. Each node counts the locks of the whole cluster.
      - alert: RedfenceLeasesRunOut
        expr: |
          max by (cluster) (increase(redfence_lock_events_total{event="expire"}[30m])) > 10
          and max by (cluster) (increase(redfence_lock_events_total{event="expire"}[30m]))
            > 0.1 * max by (cluster) (increase(redfence_lock_events_total{event="grant"}[30m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} locks expired in half an hour instead of being released."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceleasesrunout
      - alert: RedfenceUnknownOutcomes
        expr: |
          increase(redfence_unknown_outcomes_total[10m]) > 0 or increase(redfence_proxy_unknown_outcomes_total[10m]) > 0
          or (redfence_unknown_outcomes_total > 0 or redfence_proxy_unknown_outcomes_total > 0)
            and on (cluster, instance) time() - process_start_time_seconds < 600
        labels: {severity: warning}
        annotations:
          summary: Clients of {{ $labels.instance }} were told that an outcome is unknown.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceunknownoutcomes
      - alert: RedfenceRefusesCommands
        expr: |
          increase(redfence_too_busy_total[5m]) > 0 or increase(redfence_connections_refused_total[5m]) > 0
          or increase(redfence_proxy_rejected_clients_total[5m]) > 0
          or (redfence_too_busy_total > 0 or redfence_connections_refused_total > 0 or redfence_proxy_rejected_clients_total > 0)
            and on (cluster, instance) time() - process_start_time_seconds < 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses clients: too many connections, or too many commands that wait."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencerefusescommands
      - alert: RedfenceMemoryLow
        expr: max by (cluster) (redfence_records_bytes / (redfence_records_bytes_max > 0)) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Keys take {{ $value | humanizePercentage }} of --maxmemory; at the limit no user gets a new lock.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencememorylow
      - alert: RedfenceConnectionsLow
        expr: redfence_connections / redfence_connections_max > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of --maxclients in use."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceconnectionslow
      - alert: RedfenceUserMemoryLow
        expr: max by (cluster, user) (redfence_user_memory_bytes / redfence_user_memory_bytes_max) > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: User {{ $labels.user }} has {{ $value | humanizePercentage }} of its memory quota in use.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceusermemorylow
      - alert: RedfenceUserConnectionsLow
        expr: max by (cluster, user) (redfence_user_connections / redfence_user_connections_max) > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: User {{ $labels.user }} has {{ $value | humanizePercentage }} of its connection quota in use on a node.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceuserconnectionslow
      # Less than a tenth, or less than the next snapshot and the log until then may take.
      - alert: RedfenceDiskLow
        expr: |
          redfence_disk_free_bytes < 0.1 * redfence_disk_size_bytes
          or redfence_disk_free_bytes < 2 * redfence_records_bytes + 128 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B free on its disk, and exits when the disk is full."
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencedisklow
      # A client has no series before its first refusal. The range keeps a failed scrape from making an old series look new.
      - alert: RedfenceMisdirectedLocks
        expr: |
          increase(redfence_misdirected_locks_total[10m]) > 0
          or redfence_misdirected_locks_total unless last_over_time(redfence_misdirected_locks_total[10m] offset 10m)
          or redfence_misdirected_locks_total > 0 and on (cluster, instance) time() - process_start_time_seconds < 600
        labels: {severity: warning}
        annotations:
          summary: A Redlock client lists one port of several nodes as masters, so it never gets a lock; the log names it.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencemisdirectedlocks
      - alert: RedfenceCertificateExpires
        expr: redfence_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencecertificateexpires
      - alert: RedfenceCertificateRefused
        expr: redfence_certificate_renewal_refused == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} refuses its renewed certificate files ({{ $labels.port }}); the log has the reason.'
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencecertificaterefused
      # For nodes whose targets have the label "backups". A node forgets its last backup when it restarts.
      - alert: RedfenceBackupOld
        expr: |
          time() - max by (cluster) (max_over_time(redfence_last_backup_timestamp_seconds{backups="hourly"}[2h])) > 90 * 60
          or time() - max by (cluster) (max_over_time(redfence_last_backup_timestamp_seconds{backups="daily"}[25h])) > 24.5 * 3600
        for: 75m
        labels: {severity: warning}
        annotations:
          summary: The cluster has missed a scheduled backup.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencebackupold
      - alert: RedfenceFault
        expr: |
          increase(redfence_faults_total[1h]) > 0
          or redfence_faults_total > 0 and on (cluster, instance) time() - process_start_time_seconds < 3600
        labels: {severity: warning}
        annotations:
          summary: A command ended in a bug of Redfence and was undone; the log of {{ $labels.instance }} has it. Please report it.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfencefault
      # A dead proxy has no metrics, so it counts only in the job "redfence-proxy". One that never had a node has no redfence_proxy_node.
      - alert: RedfenceProxyWithoutNode
        expr: (up{job="redfence-proxy"} or redfence_proxy_clients) unless on (cluster, instance) redfence_proxy_node == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The proxy {{ $labels.instance }} is down or has no ready node; its clients get no lock.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceproxywithoutnode
      # A rolling restart causes up to one move for each node. A return to the preferred node is no failure.
      - alert: RedfenceProxyMoves
        expr: sum by (cluster, instance) (increase(redfence_proxy_moves_total{cause!="preferred"}[15m])) > 10
        labels: {severity: warning}
        annotations:
          summary: The proxy {{ $labels.instance }} left a failing node {{ $value | printf "%.0f" }} times in 15 minutes.
          runbook_url: https://github.com/redfence/redfence/blob/main/docs/operations.md#redfenceproxymoves

# SPDX-License-Identifier: Apache-2.0
# Prometheus rules. Each cluster is one job, whose name begins with "dbaspot".
# docs/troubleshooting.md has an entry for each alert.
groups:
  - name: dbaspot
    rules:
      - alert: DbaspotNodeDown
        expr: up{job=~"dbaspot.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not answer."}
      - alert: DbaspotNotReady
        expr: dbaspot_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} is catching up, has no leader, or lacks some shards."}
      - alert: DbaspotShardsUnavailable
        expr: min by (job) (dbaspot_shard_sets_unavailable) > 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $value }} sets of {{ $labels.job }} have no quorum; see dbaspot cluster status."}
      - alert: DbaspotRepairUnfinished
        expr: max by (job) (dbaspot_shard_sets_repairing) > 0
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "The repair of {{ $value }} sets of {{ $labels.job }} has not finished; see dbaspot cluster status."}
      - alert: DbaspotShardsDegraded
        expr: max by (job) (dbaspot_shard_sets_degraded) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} sets of {{ $labels.job }} have too few healthy replicas."}
      - alert: DbaspotMovesBlocked
        expr: max by (job) (dbaspot_shard_moves_blocked) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Shard moves of {{ $labels.job }} wait for a transaction, or keep failing."}
      - alert: DbaspotCannotWrite
        expr: dbaspot_cannot_write == 1
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} cannot write; its disk is full or failing."}
      - alert: DbaspotLinkCut
        expr: dbaspot_cluster_links_cut > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot reach {{ $value }} live nodes."}
      - alert: DbaspotClockWrong
        expr: abs(dbaspot_clock_error_seconds) > 2
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "The clock of {{ $labels.instance }} is {{ $value }} s off."}
      - alert: DbaspotFrequentElections
        expr: max by (job) (changes(dbaspot_raft_term[15m])) > 5
        labels: {severity: warning}
        annotations: {summary: "The leader of {{ $labels.job }} keeps changing; check the network and the disks."}
      - alert: DbaspotReplicationLag
        expr: dbaspot_replication_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} entries behind its leader."}
      - alert: DbaspotStandbyLag
        expr: dbaspot_standby_lag_seconds > 300
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is behind its primary; see dbaspot.standby."}
      - alert: DbaspotArchiveLag
        expr: dbaspot_archive_lag_seconds > 300
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not archive its log; see dbaspot.archive."}
      - alert: DbaspotArchiveIncomplete
        expr: max by (job) (dbaspot_cluster_archive_problems) > 0
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "Commits may be impossible to restore; see dbaspot.problems."}
      - alert: DbaspotDiskFilling
        expr: dbaspot_disk_available_bytes / dbaspot_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left."}
      - alert: DbaspotConnectionsScarce
        expr: dbaspot_connections / dbaspot_connections_limit > 0.9
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is close to max_connections."}
      - alert: DbaspotErrors
        expr: rate(dbaspot_errors_total[5m]) / clamp_min(rate(dbaspot_queries_total[5m]), 1) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the queries on {{ $labels.instance }} fail."}
      - alert: DbaspotFailedLogins
        expr: increase(dbaspot_http_failed_logins_total[10m]) > 50
        labels: {severity: warning}
        annotations: {summary: "Many HTTP logins fail on {{ $labels.instance }}; its log has the addresses."}

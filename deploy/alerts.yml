# Alerts for Prometheus, as docs/operate/monitoring.md explains them. Scrape every node's metrics port as the job
# `strongroom`.
groups:
  - name: strongroom
    rules:
      # The concerns of the cluster's status, also those that later releases add.
      - alert: StrongroomGraveConcern
        expr: max by (code) (strongroom_concern{severity="grave"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "the cluster has the grave concern {{ $labels.code }}", what_to_do: "cluster status names cause and remedy"}
      - alert: StrongroomConcern
        expr: max by (code) (strongroom_concern{severity="warning"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "the cluster has the concern {{ $labels.code }}", what_to_do: "cluster status names cause and remedy"}
      - alert: StrongroomConcernsUnknown
        expr: absent(strongroom_concern >= 0)
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "no node tells how the cluster is", what_to_do: "run cluster status; if it answers, check the targets of Prometheus"}
      # What the status does not say, says later, or cannot say without a majority.
      - alert: StrongroomNodeDown
        expr: up{job="strongroom"} == 0 unless on (instance) ((last_over_time(strongroom_raft_term[7d]) or last_over_time(strongroom_storage_node[7d])) and on (node) strongroom_node_maintenance == 1)
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer", what_to_do: "start it again; new footage goes to the others meanwhile"}
      - alert: StrongroomNothingCommitted
        expr: increase(strongroom_raft_applied_index[1m]) == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} applies nothing", what_to_do: "no majority of the voters runs, or this node is cut off: cluster status names them"}
      - alert: StrongroomNoLeader
        expr: strongroom_raft_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} knows no leader", what_to_do: "start the voters that are missing; nothing else helps"}
      - alert: StrongroomNotReady
        expr: strongroom_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} runs and serves nobody", what_to_do: "docs/operate/troubleshooting.md#a-node-is-not-ready"}
      - alert: StrongroomMetadataDiskNearlyFull
        expr: strongroom_metadata_free_bytes < 2 * 1024 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has little room for metadata", what_to_do: "enlarge its file system, before uploads are refused"}
      - alert: StrongroomDiskNearlyFull
        expr: strongroom_disk_free_bytes < 0.15 * strongroom_disk_total_bytes
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "disk {{ $labels.disk }} of {{ $labels.instance }} is nearly full", what_to_do: "add nodes"}
      - alert: StrongroomScrubOverdue
        expr: strongroom_scrub_age_seconds > 30 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "disk {{ $labels.disk }} of {{ $labels.instance }} was not read through for a month", what_to_do: "cluster scrub says where it stands"}
      - alert: StrongroomPutsFail
        expr: increase(strongroom_shard_put_failures_total[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps failing to store shards", what_to_do: "cluster status names the disk"}
      - alert: StrongroomBackupOld
        expr: time() - max(strongroom_backup_timestamp_seconds) > 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "there is no backup of the last day", what_to_do: "strongroom backup write DIR, and look why it does not run by itself"}
      - alert: StrongroomArchiveMetadataOld
        expr: min by (archive) (strongroom_archive_metadata_age_seconds) > 6 * 3600
        labels: {severity: critical}
        annotations: {summary: "the locks on the keys in the archive {{ $labels.archive }} are running out", what_to_do: "archive status says why; if nothing explains it, replace the credentials"}
      - alert: StrongroomLineFull
        expr: max by (district) (avg_over_time(strongroom_line_full[10m])) > 0.8
        for: 6h
        labels: {severity: warning}
        annotations: {summary: "the line of {{ $labels.district }} has been full for six hours", what_to_do: "cluster work lists the background work; cluster size says what line the cameras need"}
      - alert: StrongroomStationSilent
        expr: max by (station) (strongroom_station_concern{concern="silent"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "station {{ $labels.station }} has fallen silent", what_to_do: "check its power and its network; station list says how much it held"}
      - alert: StrongroomStationBacklog
        expr: max by (station) (strongroom_station_concern{concern="backlog"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "station {{ $labels.station }} has held footage for four hours without a receipt", what_to_do: "run strongroom station status there"}
      - alert: StrongroomStationRoom
        expr: max by (station) (strongroom_station_concern{concern="room"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "station {{ $labels.station }} has room for less than three days", what_to_do: "restore its connection, or enlarge its spool"}
      - alert: StrongroomPermitRefused
        expr: increase(strongroom_erase_permits_refused_total[1h]) > 0
        labels: {severity: critical}
        annotations: {summary: "a disk of {{ $labels.instance }} refused to erase", what_to_do: "find out who was on the machine, before anything else"}
      - alert: StrongroomFaults
        expr: increase(strongroom_refusals_total{reason=~"INTERNAL|CORRUPT|SHARDS_MISSING|PROMISE_UNMET|DISK_UNAVAILABLE|ROLLBACK_SUSPECTED"}[10m]) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses with {{ $labels.reason }}", what_to_do: "docs/operate/troubleshooting.md"}

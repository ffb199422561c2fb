# Alert rules for Prometheus. The chart limits each fjord_* metric and "up" to its release.
groups:
  - name: fjord
    rules:
      - alert: FjordDown
        expr: absent(fjord_sockets)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus gets metrics from no Fjord node: all are down, or none is scraped."
      - alert: FjordNodeDown
        # The second half covers scrape jobs with other names.
        expr: up{job="fjord"} == 0 or (up == 0 and on (job, instance) present_over_time(fjord_sockets[1w]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond to Prometheus."
      - alert: FjordNodeMissing
        expr: fjord_cluster_members < fjord_cluster_expected_nodes
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees fewer nodes than it should. Ask it why: fjord check"
      - alert: FjordNoMedia
        expr: fjord_sfu_unmuted_peer_tracks > 0 and rate(fjord_sfu_peer_packets_total[2m]) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Peers publish to {{ $labels.instance }}, but nothing arrives. Is its UDP port open?"
      - alert: FjordForwardingSlow
        expr: histogram_quantile(0.99, rate(fjord_sfu_latency_seconds_bucket[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes more than 50 ms to forward media: its CPU is overloaded."
      - alert: FjordPacketLoss
        expr: rate(fjord_sfu_missing_packets_total[5m]) > 0.05 * (rate(fjord_sfu_peer_packets_total[5m]) > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "5 % of the packets to {{ $labels.instance }} are lost. Its dashboard shows the affected peers."
      - alert: FjordKernelDrops
        # With this short range, the drops of one stall have passed before the alert fires.
        expr: rate(fjord_sfu_kernel_dropped_packets_total[2m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The kernel keeps dropping media packets to {{ $labels.instance }}: it lacks CPU, or is flooded. fjord check reports whether its UDP buffers are too small."
      - alert: FjordPanics
        expr: increase(fjord_panics_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has recovered from a panic, which is a bug in Fjord. Its log has the stack."
      - alert: FjordWebhooksDropped
        expr: increase(fjord_webhook_dropped_total[5m]) + increase(fjord_webhook_failed_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Your backend misses notifications of {{ $labels.instance }}: it doesn't take webhooks, or too slowly."
      - alert: FjordWebhookBacklog
        expr: fjord_webhook_oldest_seconds >= 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Webhooks have waited on {{ $labels.instance }} for {{ $value | humanizeDuration }}. fjord check names the receiver and its last error."
      - alert: FjordEventsEvicted
        expr: increase(fjord_events_evicted_total{kind="essential"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The event log of {{ $labels.instance }} is full and drops joins and leaves, which can then be neither delivered nor replayed. Raise FJ_EVENT_LOG_SIZE."
      - alert: FjordUploadsFailing
        expr: fjord_uploads_failing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot upload recordings. Keep its disk; fjord check names the directories and the cause."
      - alert: FjordEgressesFailing
        expr: increase(fjord_livekit_egresses_failed_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Egresses have failed on {{ $labels.instance }}, so calls are not recorded or streamed. ListEgress has each one's error."
      - alert: FjordCertificateFailing
        expr: fjord_certificate_renewal_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot obtain or renew its certificate. fjord check names the cause and the expiry."
      - alert: FjordStateUnwritable
        expr: fjord_state_unwritable > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its state file, usually because the disk is full. fjord check names the cause."
      - alert: FjordRecordingsStopped
        expr: increase(fjord_disk_stopped_components_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has ended recordings or streams, because its disk is nearly full."
      - alert: FjordDiskLow
        # The second half covers nodes that do not report their minimum, such as those of release 1528153.
        expr: fjord_disk_free_bytes < 2 * fjord_disk_min_free_bytes or (fjord_disk_free_bytes < 2 * 1024^3 unless fjord_disk_min_free_bytes)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left. Below FJ_MIN_FREE_DISK, no recording starts."
      # Every node reports the problems of the whole cluster, so these two fire once for each kind. A missing node has its own alert.
      - alert: FjordCheckFails
        expr: max by (job, namespace, kind) (fjord_problems{severity="error",kind!="missing_node"}) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "fjord check reports an error of the kind {{ $labels.kind }}, and names its fix."
      - alert: FjordCheckWarns
        expr: max by (job, namespace, kind) (fjord_problems{severity="warning"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "fjord check has warned of a problem of the kind {{ $labels.kind }} for 15 minutes, and names its fix."

# Alert rules for Prometheus. A test runs the expressions on the metrics of a node.
groups:
  - name: fjord
    rules:
      - alert: FjordNodeMissing
        expr: fjord_cluster_members < fjord_cluster_expected_nodes
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees fewer nodes than it should. Ask it why: fjord check"
      - alert: FjordNoMedia
        expr: fjord_sfu_tracks > 0 and rate(fjord_sfu_received_packets_total[2m]) == 0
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
        expr: rate(fjord_sfu_missing_packets_total[5m]) > 0.05 * rate(fjord_sfu_received_packets_total[5m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "5 % of the packets to {{ $labels.instance }} are lost. Its dashboard shows the affected peers."
      - alert: FjordWebhooksDropped
        expr: increase(fjord_webhook_dropped_total[5m]) + increase(fjord_webhook_failed_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Your backend misses notifications of {{ $labels.instance }}: it doesn't take webhooks, or too slowly."
      - alert: FjordUploadsFailing
        expr: fjord_uploads_failing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot upload recordings. Keep its disk; fjord check names the directories and the cause."

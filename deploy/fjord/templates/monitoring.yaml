{{- /* The pods do not know replicas, so that scaling restarts none. The rules and the dashboard get it from here. */}}
{{- $expected := empty (.Values.env).FJ_DIST_EXPECTED_NODES | ternary (toString .Values.replicas) "${0}" }}
{{- if .Values.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "fjord.name" . | quote }}
  labels: {{- merge (dict) .Values.monitorLabels (include "fjord.labels" . | fromYaml) | include "fjord.strings" | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "fjord.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - {port: metrics}
{{- end }}
{{- if .Values.prometheusRule }}
{{- $alerts := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- range (first $alerts.groups).rules }}
{{- $expr := regexReplaceAll "fjord_cluster_expected_nodes" .expr $expected }}
{{- /* Only the chart's own ServiceMonitor tells which labels the series have. */}}
{{- if $.Values.serviceMonitor }}
{{- $scope := printf "namespace=%q,service=\"%s-nodes\"" $.Release.Namespace (include "fjord.name" $) }}
{{- $expr = regexReplaceAll `\b(fjord_\w+|up)\b` (replace `{job="fjord"}` "" $expr) (printf "${1}{%s}" $scope) | replace "}{" "," }}
{{- end }}
{{- $_ := set . "expr" $expr }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "fjord.name" . | quote }}
  labels: {{- merge (dict) .Values.monitorLabels (include "fjord.labels" . | fromYaml) | include "fjord.strings" | nindent 4 }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
{{- if .Values.grafanaDashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "fjord.name" . }}-dashboard
  labels: {{- include "fjord.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  fjord.json: {{- regexReplaceAll `max\(fjord_cluster_expected_nodes\)` (.Files.Get "files/grafana.json") $expected | toYaml | nindent 4 }}
{{- end }}

{{- define "fjord.name" -}}
{{ .Values.nameOverride | default (eq .Release.Name "fjord" | ternary "fjord" (printf "%s-fjord" .Release.Name)) | trunc 50 | trimSuffix "-" }}
{{- end }}

{{- define "fjord.selector" -}}
app.kubernetes.io/name: fjord
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "fjord.labels" -}}
{{ include "fjord.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "fjord.secret" -}}
{{ .Values.existingSecret | default (include "fjord.name" .) }}
{{- end }}

{{/* "true" if the nodes may record. */}}
{{- define "fjord.records" -}}
{{- if regexMatch "hls|recording" (print .Values.env.FJ_COMPONENTS_USED .Values.env.JF_COMPONENTS_USED) }}true{{ end }}
{{- end }}

{{/* "true" if pods get a claim. The claims of a StatefulSet are immutable, so auto follows one that exists. */}}
{{- define "fjord.persistent" -}}
{{- $enabled := toString (dig "persistence" "enabled" "auto" .Values.AsMap) }}
{{- $existing := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "fjord.name" .) }}
{{- if ne $enabled "auto" }}{{ if eq $enabled "true" }}true{{ end }}
{{- else if $existing }}{{ if $existing.spec.volumeClaimTemplates }}true{{ end }}
{{- else }}{{ include "fjord.records" . }}
{{- end }}
{{- end }}

{{/*
"helm upgrade --reuse-values" supplies only the values of the installed chart, so every value that
chart 0.1.0 lacks may be absent: hence (.Values.tls).secretName and the defaults in the templates.
*/}}

{{- define "fjord.name" -}}
{{ .Values.nameOverride | default (eq .Release.Name "fjord" | ternary "fjord" (printf "%s-fjord" .Release.Name)) | trunc 50 | trimSuffix "-" }}
{{- end }}

{{- define "fjord.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "fjord.selector" -}}
app.kubernetes.io/name: fjord
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "fjord.labels" -}}
{{ include "fjord.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The name of the user's own secret, if there is one. */}}
{{- define "fjord.existingSecret" -}}
{{- $names := list .Values.existingClusterSecret .Values.existingSecret | compact | uniq }}
{{- if gt (len $names) 1 }}{{ fail "existingClusterSecret and existingSecret must name the same secret. Add the key cluster-secret to the one that you have." }}{{ end }}
{{- join "" $names }}
{{- end }}

{{- define "fjord.secret" -}}
{{ include "fjord.existingSecret" . | default (include "fjord.name" .) }}
{{- end }}

{{/*
"true" if the release has a cluster secret, which also turns on spanning rooms. Only values that
earlier charts lack decide this, so an upgrade keeps its cluster, also in a tool that cannot look up the release.
*/}}
{{- define "fjord.preset" -}}
{{- if or .Values.existingClusterSecret .Values.clusterSecret }}true{{ end }}
{{- end }}

{{/* A scalar as text. Numbers in a values file are floats, and 1000000 would print as 1e+06. */}}
{{- define "fjord.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* Labels or annotations, whose values must be strings. */}}
{{- define "fjord.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}{{ $_ := set $strings $key (include "fjord.text" $value) }}{{ end }}
{{- toYaml $strings }}
{{- end }}

{{/* The literal value of a variable in env, under its FJ_ or JF_ name. Takes (list $ "NAME"). */}}
{{- define "fjord.variable" -}}
{{- $env := (first .).Values.env | default dict }}
{{- $name := printf "FJ_%s" (last .) }}
{{- $value := get $env (hasKey $env $name | ternary $name (printf "JF_%s" (last .))) }}
{{- if not (kindIs "map" $value) }}{{ include "fjord.text" $value }}{{ end }}
{{- end }}

{{/* The ports that the nodes really use, as YAML: env overrides ports. */}}
{{- define "fjord.ports" -}}
{{- $env := .Values.env | default dict }}
{{- range $port, $name := dict "api" "FJ_PORT" "media" "FJ_WEBRTC_TURN_PORT_RANGE" "metrics" "FJ_METRICS_PORT" "distribution" "FJ_DIST_MIN_PORT" }}
{{ $port }}: {{ get $env $name | default (get $env (replace "FJ_" "JF_" $name)) | default (get $.Values.ports $port) | toString | splitList "-" | first | int }}
{{- end }}
{{- range $port, $name := dict "turn-tcp" "WEBRTC_TURN_TCP_PORT" "turn-tls" "WEBRTC_TURN_TLS_PORT" }}
{{ $port }}: {{ include "fjord.variable" (list $ $name) | int }}
{{- end }}
{{- end }}

{{/* The port of the Service. */}}
{{- define "fjord.servicePort" -}}
{{ (.Values.service).port | default (include "fjord.ports" . | fromYaml).api | int }}
{{- end }}

{{/* The local port of the port-forward in the notes. It must not need root. */}}
{{- define "fjord.localPort" -}}
{{- $api := int (include "fjord.ports" . | fromYaml).api }}
{{- lt $api 1024 | ternary 8080 $api }}
{{- end }}

{{/* What the api port speaks. */}}
{{- define "fjord.scheme" -}}
{{- $env := .Values.env | default dict }}
{{- if or (.Values.tls).secretName $env.FJ_SSL_CERT_PATH $env.JF_SSL_CERT_PATH $env.FJ_DOMAIN }}https{{ else }}http{{ end }}
{{- end }}

{{/* "true" if rooms span nodes. As in Fjord's own preset, auto yields to the settings that exclude them. */}}
{{- define "fjord.spanning" -}}
{{- $routing := include "fjord.variable" (list . "ROOM_ROUTING") }}
{{- $enabled := toString (dig "spanning" "enabled" "auto" .Values.AsMap) }}
{{- $excluded := or (eq (include "fjord.variable" (list . "FEATURE_FLAG_REQUEST_ROUTING_ENABLED") | lower) "true") (eq (include "fjord.variable" (list . "WEBRTC_USED") | lower) "false") }}
{{- $wanted := or (eq $enabled "true") (and (eq $enabled "auto") (include "fjord.preset" .) (not $excluded)) }}
{{- if or (eq $routing "spanning") (and (not $routing) $wanted) }}true{{ end }}
{{- end }}

{{/* The drain timeout in seconds. env may give it as a duration, such as 10m. */}}
{{- define "fjord.drainSeconds" -}}
{{- $timeout := include "fjord.variable" (list . "DRAIN_TIMEOUT") | default (include "fjord.text" .Values.drainSeconds) }}
{{- $start := toDate "2006" "2000" }}
{{- $end := mustDateModify (regexMatch "^[0-9.]+$" $timeout | ternary (print $timeout "s") $timeout) $start }}
{{- $seconds := sub (unixEpoch $end) (unixEpoch $start) }}
{{- if gt $seconds 86400 }}{{ fail "env.FJ_DRAIN_TIMEOUT is above the maximum of 24h." }}{{ end }}
{{- $seconds }}
{{- end }}

{{/* "true" if each pod gets a claim. The claims of a StatefulSet are immutable, so auto follows one that exists. */}}
{{- define "fjord.persistent" -}}
{{- $enabled := toString (dig "persistence" "enabled" "auto" .Values.AsMap) }}
{{- $existing := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "fjord.name" .) }}
{{- $has := not (empty ($existing.spec).volumeClaimTemplates) }}
{{- $wants := eq $enabled "true" }}
{{- if (.Values.persistence).existingClaim }}{{ $wants = false }}
{{- else if eq $enabled "auto" }}{{ $wants = or (empty $existing) $has }}
{{- end }}
{{- if and $existing (ne $has $wants) }}
{{- fail (printf "Kubernetes cannot change the claims of a StatefulSet. Delete it without its pods, upgrade again, then delete each pod in turn, from number 0 up. Start with: kubectl delete statefulset -n %s %s --cascade=orphan" .Release.Namespace (include "fjord.name" .)) }}
{{- end }}
{{- if $wants }}true{{ end }}
{{- end }}

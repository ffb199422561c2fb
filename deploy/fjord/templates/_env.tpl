{{/*
The container's variables. A name in env replaces the chart's variable, and its _FILE twin, because
Kubernetes refuses a duplicate and Fjord refuses a variable beside its file. So does a JF_ name that Fjord
reads, because the chart's FJ_ name would override it.
*/}}
{{- define "fjord.env" -}}
{{- $env := .Values.env | default dict }}
{{- $all := list }}
{{- /* These come first: $(NAME) expands only to an earlier variable. */}}
{{- $fields := dict "POD_IP" "status.podIP" "POD_NAME" "metadata.name" "HOST_IP" "status.hostIP" "MACHINE" "spec.nodeName" }}
{{- range $name, $field := $fields }}
{{- $all = append $all (list $name (get $env $name | default (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" $field))))) }}
{{- end }}
{{- $noJellyfishName := "^FJ_(CLUSTER_SECRET|RESTART_IN_PLACE|DIST_EPMD|DIST_KUBERNETES_.*|ROOM_ROUTING|PEER_HOST|WEBRTC_TURN_TLS_.*|.*_OLD)$" }}
{{- range $name, $value := include "fjord.defaultEnv" . | fromYaml }}
{{- $base := trimSuffix "_FILE" $name }}
{{- $jellyfish := and (hasKey $env (replace "FJ_" "JF_" $base)) (not (regexMatch $noJellyfishName $base)) }}
{{- if not (or $jellyfish (hasKey $env $base) (hasKey $env (print $base "_FILE"))) }}{{ $all = append $all (list $name $value) }}{{ end }}
{{- end }}
{{- $origins := include "fjord.origins" . }}
{{- range $name, $value := $env }}
{{- if not (or (hasKey $fields $name) (and $origins (hasSuffix "_CHECK_ORIGIN" $name) (has (substr 0 2 $name) (list "FJ" "JF")))) }}
{{- $all = append $all (list $name $value) }}
{{- end }}
{{- end }}
{{- with $origins }}{{ $all = append $all (list "FJ_CHECK_ORIGIN" .) }}{{ end }}
{{- range $all }}
{{- if kindIs "map" (last .) }}
- {name: {{ quote (first .) }}, valueFrom: {{ toJson (last .).valueFrom }}}
{{- else }}
- {name: {{ quote (first .) }}, value: {{ include "fjord.text" (last .) | toJson }}}
{{- end }}
{{- end }}
{{- end }}

{{/* Nothing here may depend on replicas: a changed variable restarts every pod. */}}
{{- define "fjord.defaultEnv" -}}
{{- $ports := include "fjord.ports" . | fromYaml }}
{{- $derived := (.Values.env).FJ_DOMAIN }}
{{- if $derived }}
{{- else if and (.Values.ingress).enabled .Values.ingress.podDomain }}
FJ_HOST: $(POD_NAME).{{ .Values.ingress.podDomain }}
{{- if and (eq (include "fjord.scheme" .) "https") (not (get $ports "turn-tls")) }}
FJ_WEBRTC_TURN_TLS_ADVERTISE: false # the Ingress terminates TLS, so it cannot carry TURN
{{- end }}
{{- else if or .Values.publicAddresses .Values.publicHosts }}
FJ_HOST_FILE: /etc/fjord/host
{{- else }}
FJ_HOST: $(HOST_IP):{{ $ports.api }}
{{- end }}
{{- if .Values.publicAddresses }}
FJ_WEBRTC_TURN_IP_FILE: /etc/fjord/ip
{{- else if not $derived }}
FJ_WEBRTC_TURN_IP: $(HOST_IP)
{{- end }}
FJ_PORT: {{ $ports.api }}
FJ_METRICS_PORT: {{ $ports.metrics }}
FJ_WEBRTC_TURN_PORT_RANGE: {{ $ports.media }}-{{ $ports.media }}
FJORD_DEFAULT_DRAIN_TIMEOUT: {{ int .Values.drainSeconds }}
{{- if not (or (.Values.persistence).existingClaim (include "fjord.persistent" .)) }}
FJ_RESTART_IN_PLACE: false # the next pod starts with an empty folder
{{- end }}
FJ_DIST_ENABLED: true
FJ_DIST_MODE: name
FJ_DIST_NODE_NAME: fjord@$(POD_IP)
FJ_DIST_STRATEGY_NAME: KUBERNETES
FJ_DIST_KUBERNETES_SERVICE: {{ include "fjord.name" . }}-nodes
FJ_DIST_KUBERNETES_NAMESPACE: {{ quote .Release.Namespace }}
FJ_DIST_EPMD: {{ .Values.epmd | ternary "auto" "off" | quote }}
FJ_DIST_MIN_PORT: {{ $ports.distribution }}
FJ_DIST_MAX_PORT: {{ $ports.distribution }}
{{- $secret := include "fjord.secretData" . | fromYaml }}
{{- $existing := list }}
{{- if .Values.existingClusterSecret }}{{ $existing = list "api-token" "cluster-secret" }}{{ end }}
{{- if .Values.existingSecret }}{{ $existing = concat $existing (list "api-token" "cookie" "key-base") }}{{ end }}
{{- range $key, $name := dict "api-token" "FJ_SERVER_API_TOKEN" "cluster-secret" "FJ_CLUSTER_SECRET" "cookie" "FJ_DIST_COOKIE" "key-base" "FJ_SECRET_KEY_BASE" }}
{{- if or (has $key $existing) (hasKey $secret $key) }}
{{ $name }}_FILE: /run/secrets/fjord/{{ $key }}
{{- end }}
{{- if or (and (has $key $existing) $.Values.oldSecrets) (hasKey $secret (print $key "-old")) }}
{{ $name }}_OLD_FILE: /run/secrets/fjord/{{ $key }}-old
{{- end }}
{{- end }}
{{- if (.Values.tls).secretName }}
FJ_SSL_CERT_PATH: /run/secrets/fjord-tls/tls.crt
FJ_SSL_KEY_PATH: /run/secrets/fjord-tls/tls.key
{{- end }}
{{- if regexMatch "://|\\s" ((.Values.spanning).host | default "") }}{{ fail "Set spanning.host to one host[:port], without https://." }}{{ end }}
{{- if include "fjord.spanning" . }}
FJ_ROOM_ROUTING: spanning
{{- with (.Values.spanning).host }}
FJ_PEER_HOST: {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{/*
FJ_CHECK_ORIGIN with the origin of a port-forward added. Empty if env has a value that is not a list:
false and :conn already allow that origin, and the chart cannot read a valueFrom.
*/}}
{{- define "fjord.origins" -}}
{{- $env := .Values.env | default dict }}
{{- $given := include "fjord.variable" (list . "CHECK_ORIGIN") }}
{{- $referenced := or (kindIs "map" $env.FJ_CHECK_ORIGIN) (kindIs "map" $env.JF_CHECK_ORIGIN) }}
{{- if not (or $referenced (has (lower $given) (list "false" ":conn"))) }}
{{- if and $given (ne (lower $given) "true") }}{{ trimAll "\"'" $given }} {{ end -}}
//localhost:{{ include "fjord.localPort" . }} //127.0.0.1:{{ include "fjord.localPort" . }}
{{- end }}
{{- end }}

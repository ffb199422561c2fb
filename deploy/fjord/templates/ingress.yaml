{{- if (.Values.ingress).enabled }}
{{- $ingress := .Values.ingress }}
{{- $name := include "fjord.name" . }}
{{- $https := eq (include "fjord.scheme" .) "https" }}
{{- $services := dict }}
{{- if include "fjord.spanning" . }}
{{- $host := include "fjord.variable" (list . "PEER_HOST") | default (.Values.spanning).host | required "Set spanning.host to the host name of the Ingress." }}
{{- if contains "/" $host }}{{ fail "The Ingress cannot serve a path prefix. Remove it from spanning.host." }}{{ end }}
{{- $_ := set $services (regexReplaceAll ":[0-9]+$" $host "" | lower) $name }}
{{- else if not $ingress.podDomain }}
{{- fail "An Ingress needs spanning.enabled or ingress.podDomain: otherwise it sends peers to pods that lack their room." }}
{{- end }}
{{- range until (empty $ingress.podDomain | ternary 0 (int .Values.replicas)) }}
{{- $pod := printf "%s-%d" $name . }}
{{- $_ := set $services (printf "%s.%s" $pod (regexReplaceAll ":[0-9]+$" $ingress.podDomain "")) $pod }}
---
# One pod, also while it drains: its rooms still take peers and viewers.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  labels: {{- include "fjord.labels" $ | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: {{- include "fjord.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: api, port: {{ include "fjord.servicePort" $ }}, targetPort: api{{ if $https }}, appProtocol: https{{ end }}}
{{- end }}
{{- /* nginx closes a quiet websocket after 60 s, and ignores appProtocol. */}}
{{- $annotations := dict "nginx.ingress.kubernetes.io/proxy-read-timeout" 3600 "nginx.ingress.kubernetes.io/proxy-send-timeout" 3600 }}
{{- /* URLs contain tokens. */}}
{{- $_ := set $annotations "nginx.ingress.kubernetes.io/enable-access-log" false }}
{{- if $https }}{{ $_ := set $annotations "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS" }}{{ end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ quote $name }}
  labels: {{- include "fjord.labels" . | nindent 4 }}
  annotations: {{- include "fjord.strings" (mergeOverwrite $annotations ($ingress.annotations | default dict)) | nindent 4 }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tlsSecretName }}
  tls:
    - {secretName: {{ quote . }}, hosts: {{ keys $services | sortAlpha | toJson }}}
  {{- end }}
  rules:
    {{- range $host, $service := $services }}
    - host: {{ quote $host }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ quote $service }}, port: {name: api}}}}
    {{- end }}
{{- end }}

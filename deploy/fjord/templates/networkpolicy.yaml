{{- if .Values.networkPolicy }}
{{- $ports := include "fjord.ports" . | fromYaml }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "fjord.name" . | quote }}
  labels: {{- include "fjord.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "fjord.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: # for everybody
        - {port: {{ $ports.api }}}
        - {port: {{ $ports.media }}, protocol: UDP}
        - {port: {{ $ports.metrics }}}
        {{- range pick $ports "turn-tcp" "turn-tls" }}{{ with . }}
        - {port: {{ . }}}
        {{- end }}{{ end }}
        {{- if contains "sip" (include "fjord.variable" (list . "COMPONENTS_USED")) }}
        - {port: {{ include "fjord.variable" (list . "SIP_PORT") | default 5060 }}, protocol: UDP}
        {{- if include "fjord.variable" (list . "SIP_DIAL_IN") }}
        - {port: {{ include "fjord.variable" (list . "SIP_PORT") | default 5060 }}}
        {{- end }}
        {{- $audio := include "fjord.variable" (list . "SIP_RTP_PORT_RANGE") | default "21000-21101" | splitList "-" }}
        - {port: {{ first $audio }}, endPort: {{ last $audio }}, protocol: UDP}
        {{- end }}
    - ports: # for the nodes: whoever gets here and knows the cookie is in the cluster
        - {port: {{ $ports.distribution }}}
        {{- if .Values.epmd }}
        - {port: 4369}
        {{- end }}
      from:
        - podSelector:
            matchLabels: {{- include "fjord.selector" . | nindent 14 }}
{{- end }}

{{- $ports := include "fjord.ports" . | fromYaml }}
# Any node that is ready: for your backend, and for the clients of spanning rooms.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "fjord.name" . | quote }}
  labels: {{- include "fjord.labels" . | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- include "fjord.strings" . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector: {{- include "fjord.selector" . | nindent 4 }}
  ports:
    - {name: api, port: {{ include "fjord.servicePort" . }}, targetPort: api{{ if eq (include "fjord.scheme" .) "https" }}, appProtocol: https{{ end }}}
---
# For the nodes, which find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "fjord.name" . }}-nodes
  labels: {{- include "fjord.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "fjord.selector" . | nindent 4 }}
  ports:
    - {name: distribution, port: {{ $ports.distribution }}, targetPort: distribution}
    - {name: metrics, port: {{ $ports.metrics }}, targetPort: metrics}

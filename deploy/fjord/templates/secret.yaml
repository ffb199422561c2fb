{{- define "fjord.secretData" }}
{{- if not .Values.existingSecret }}
api-token: {{ required "Set existingSecret, or apiToken: the secret that your backend sends with each request." .Values.apiToken | b64enc | quote }}
cookie: {{ required "Set existingSecret, or cookie: whoever knows it can join the cluster." .Values.cookie | b64enc | quote }}
key-base: {{ required "Set existingSecret, or keyBase: the key of peer tokens." .Values.keyBase | b64enc | quote }}
{{- range $key, $value := dict "api-token-old" .Values.oldApiToken "cookie-old" .Values.oldCookie "key-base-old" .Values.oldKeyBase }}
{{- if $value }}
{{ $key }}: {{ b64enc $value | quote }}
{{- end }}
{{- end }}
{{- else if or .Values.oldApiToken .Values.oldCookie .Values.oldKeyBase }}
{{- fail "With existingSecret, put old values into that secret and set oldSecrets: true." }}
{{- end }}
{{- end }}

{{- with include "fjord.secretData" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "fjord.name" $ | quote }}
  labels: {{- include "fjord.labels" $ | nindent 4 }}
# Not stringData: an upgrade cannot remove a key that was written through it.
data: {{- trim . | nindent 2 }}
{{- end }}

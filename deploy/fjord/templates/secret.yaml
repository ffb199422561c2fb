{{- define "fjord.secretData" }}
{{- $v := .Values }}
{{- if not (include "fjord.existingSecret" .) }}
api-token: {{ required "Set existingClusterSecret, or apiToken: the secret that your backend sends with each request." $v.apiToken | b64enc | quote }}
{{- if not (or $v.clusterSecret (and $v.cookie $v.keyBase)) }}
{{- fail "Set existingClusterSecret, or clusterSecret: the output of openssl rand -hex 32. A release without one needs both cookie and keyBase." }}
{{- end }}
{{- range $key, $value := dict "cluster-secret" $v.clusterSecret "cookie" $v.cookie "key-base" $v.keyBase }}
{{- if $value }}
{{ $key }}: {{ b64enc $value | quote }}
{{- end }}
{{- end }}
{{- range $key, $value := dict "api-token-old" $v.oldApiToken "cluster-secret-old" $v.oldClusterSecret "cookie-old" $v.oldCookie "key-base-old" $v.oldKeyBase }}
{{- if $value }}
{{ $key }}: {{ b64enc $value | quote }}
{{- end }}
{{- end }}
{{- else if or $v.oldApiToken $v.oldClusterSecret $v.oldCookie $v.oldKeyBase }}
{{- fail "With a secret of your own, put old values into that secret and set oldSecrets: true." }}
{{- else if $v.clusterSecret }}
{{- fail "With a secret of your own, put clusterSecret into its key cluster-secret, and name it in existingClusterSecret." }}
{{- else if and (not $v.existingSecret) (or $v.cookie $v.keyBase) }}
{{- fail "existingClusterSecret would drop cookie and keyBase, and their links. Add the keys cookie and key-base to your secret, and name it in existingSecret too." }}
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

{{- define "fjord.addresses" }}
{{- $api := (include "fjord.ports" . | fromYaml).api }}
{{- range $machine, $address := .Values.publicAddresses }}
{{- if and $.Values.publicHosts (not (hasKey $.Values.publicHosts $machine)) }}{{ fail (printf "publicHosts lacks the machine %s of publicAddresses." $machine) }}{{ end }}
{{ print $machine ".ip" | quote }}: {{ quote $address }}
{{- end }}
{{- range $machine, $host := .Values.publicHosts | default .Values.publicAddresses }}
{{- if and $.Values.publicAddresses (not (hasKey $.Values.publicAddresses $machine)) }}{{ fail (printf "publicAddresses lacks the machine %s of publicHosts." $machine) }}{{ end }}
{{ print $machine ".host" | quote }}: {{ printf (contains ":" $host | ternary "[%s]:%v" "%s:%v") $host $api | quote }}
{{- end }}
{{- end }}

{{- with include "fjord.addresses" . }}
# Files for each machine. A pod mounts those of the machine that it runs on.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "fjord.name" $ }}-addresses
  labels: {{- include "fjord.labels" $ | nindent 4 }}
data: {{- trim . | nindent 2 }}
{{- end }}

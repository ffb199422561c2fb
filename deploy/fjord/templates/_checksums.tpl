{{/* Fjord reads its settings once. These checksums go into the pod template, so that a change restarts the pods. */}}

{{/* The chart's secret, and whatever the pods read from others. "helm template" cannot see the latter. */}}
{{- define "fjord.secretsChecksum" -}}
{{- $read := list (include "fjord.secretData" .) }}
{{- $sources := .Values.envFrom | default list }}
{{- with include "fjord.existingSecret" . }}{{ $sources = append $sources (dict "secretRef" (dict "name" .)) }}{{ end }}
{{- range .Values.env }}{{ if kindIs "map" . }}{{ $sources = append $sources .valueFrom }}{{ end }}{{ end }}
{{- range $source := $sources }}
{{- range $field, $kind := dict "secretRef" "Secret" "secretKeyRef" "Secret" "configMapRef" "ConfigMap" "configMapKeyRef" "ConfigMap" }}
{{- with get $source $field }}
{{- $data := (lookup "v1" $kind $.Release.Namespace .name).data | default dict }}
{{- $read = append $read (hasKey . "key" | ternary (get $data (toString .key)) $data) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $read | sha256sum }}
{{- end }}

{{/*
YAML with the checksum of the machines' addresses, and the addresses that running pods may have read.
Scaling adds and removes machines, so the installed checksum stays until a known address changes.
*/}}
{{- define "fjord.addressState" -}}
{{- $addresses := include "fjord.addresses" . | fromYaml }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "fjord.name" .) }}
{{- $known := dig "metadata" "annotations" "fjord/addresses" "{}" $installed | fromJson }}
{{- $checksum := dig "spec" "template" "metadata" "annotations" "checksum/addresses" "" $installed }}
{{- range $file, $address := $addresses }}
{{- if ne (get $known $file | default $address) $address }}{{ $checksum = "" }}{{ end }}
{{- end }}
{{- if $checksum }}{{ $addresses = merge $addresses $known }}{{ end }}
checksum: {{ $checksum | default (toJson $addresses | sha256sum) | quote }}
known: {{ toJson $addresses | quote }}
{{- end }}

{{- $ports := include "fjord.ports" . | fromYaml }}
{{- $scheme := include "fjord.scheme" . | upper }}
{{- $spanning := eq (include "fjord.spanning" .) "true" }}
{{- $preStop := and $spanning (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) | ternary 5 0 }}
{{- $claim := (.Values.persistence).existingClaim }}
{{- $addresses := and (include "fjord.addresses" .) (include "fjord.addressState" . | fromYaml) }}
{{- $checksums := dict "checksum/secret" (include "fjord.secretsChecksum" .) }}
{{- with $addresses }}{{ $_ := set $checksums "checksum/addresses" .checksum }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "fjord.name" . | quote }}
  labels: {{- include "fjord.labels" . | nindent 4 }}
  {{- with $addresses }}
  annotations:
    fjord/addresses: {{ quote .known }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  {{- if $spanning }}
  minReadySeconds: 10 # for the new pod's trunks to connect before the next pod hands over its calls
  {{- end }}
  serviceName: {{ include "fjord.name" . }}-nodes
  podManagementPolicy: Parallel # at the start; updates go one after the other
  selector:
    matchLabels: {{- include "fjord.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "fjord.labels" . | nindent 8 }}
      annotations: {{- merge (dict) (.Values.podAnnotations | default dict) $checksums | include "fjord.strings" | nindent 8 }}
    spec:
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet # else the nodes' service has no name
      {{- end }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      # Longer than the drain timeout: a pod that is killed cannot report that its rooms have ended.
      terminationGracePeriodSeconds: {{ add $preStop (include "fjord.drainSeconds" .) (ternary 60 30 $spanning) }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- include "fjord.strings" . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "fjord.selector" . | nindent 18 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
        {{- $lowest := 1024 }}
        {{- range $ports }}{{ with . }}{{ $lowest = min $lowest . }}{{ end }}{{ end }}
        {{- if and (not .Values.hostNetwork) (lt $lowest 1024) }}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "{{ $lowest }}"}]
        {{- end }}
      containers:
        - name: fjord
          image: {{ include "fjord.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env: {{- include "fjord.env" . | trim | nindent 12 }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: api, containerPort: {{ $ports.api }}, hostPort: {{ $ports.api }}}
            - {name: media, containerPort: {{ $ports.media }}, hostPort: {{ $ports.media }}, protocol: UDP}
            - {name: metrics, containerPort: {{ $ports.metrics }}}
            - {name: distribution, containerPort: {{ $ports.distribution }}}
            {{- range $name, $port := pick $ports "turn-tcp" "turn-tls" }}
            {{- if and $port (ne (int $port) (int $ports.api)) }}
            - {name: {{ $name }}, containerPort: {{ $port }}, hostPort: {{ $port }}}
            {{- end }}
            {{- end }}
            {{- if .Values.epmd }}
            - {name: epmd, containerPort: 4369}
            {{- end }}
          # The start grows with the state file, and a restart would only begin it again, so it has no limit.
          startupProbe:
            httpGet: {path: /livez, port: api, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            periodSeconds: 1
            failureThreshold: 2147483647
          # /livez stays 200 while a node drains or copies the rooms of the others. /readyz does not.
          livenessProbe:
            httpGet: {path: /livez, port: api, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: api, scheme: {{ $scheme }}}
            timeoutSeconds: 2
            {{- if $spanning }}
            # Clients have 15 s to reconnect, so a failed pod must leave the Service well before.
            periodSeconds: 1
            failureThreshold: 2
            {{- else }}
            periodSeconds: 3
            {{- end }}
          {{- if $preStop }}
          # Load balancers learn of a terminating pod with a delay, and an idle node would exit at once.
          lifecycle:
            preStop: {sleep: {seconds: {{ $preStop }}}}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /run/secrets/fjord, readOnly: true}
            - {name: files, mountPath: /app{{ if $claim }}, subPathExpr: $(POD_NAME){{ end }}}
            {{- $paths := list }}
            {{- range .Values.extraVolumeMounts }}{{ $paths = append $paths (clean .mountPath) }}{{ end }}
            {{- if and (contains " /app/fishjam_resources/" (print " " (join " " $paths))) (not (has "/app/fishjam_resources" $paths)) }}
            # The container runtime would create this parent of a mount as root, and Fjord could not record.
            - {name: files, mountPath: /app/fishjam_resources, subPathExpr: {{ if $claim }}$(POD_NAME)/{{ end }}fishjam_resources}
            {{- end }}
            {{- if .Values.publicAddresses }}
            - {name: addresses, mountPath: /etc/fjord/ip, subPathExpr: $(MACHINE).ip, readOnly: true}
            {{- end }}
            {{- if $addresses }}
            - {name: addresses, mountPath: /etc/fjord/host, subPathExpr: $(MACHINE).host, readOnly: true}
            {{- end }}
            {{- if (.Values.tls).secretName }}
            - {name: tls, mountPath: /run/secrets/fjord-tls, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: secrets
          secret: {secretName: {{ include "fjord.secret" . | quote }}}
        {{- if $claim }}
        - name: files
          persistentVolumeClaim: {claimName: {{ quote $claim }}}
        {{- else if not (include "fjord.persistent" .) }}
        - name: files
          emptyDir: {}
        {{- end }}
        {{- if $addresses }}
        - name: addresses
          configMap: {name: {{ include "fjord.name" . }}-addresses}
        {{- end }}
        {{- with (.Values.tls).secretName }}
        - name: tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if include "fjord.persistent" . }}
  volumeClaimTemplates:
    - metadata: {name: files}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ dig "persistence" "size" "20Gi" .Values.AsMap | quote }}}}
        {{- with dig "persistence" "storageClass" "" .Values.AsMap }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}

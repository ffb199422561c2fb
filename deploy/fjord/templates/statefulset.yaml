apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "fjord.name" . }}
  labels: {{- include "fjord.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "fjord.name" . }}-nodes
  podManagementPolicy: Parallel # at the start; updates go one after the other
  selector:
    matchLabels: {{- include "fjord.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "fjord.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet # else the nodes' service has no name
      {{- end }}
      automountServiceAccountToken: false
      # Longer than the drain timeout: a pod that is killed cannot report that its rooms have ended.
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 30 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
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
      containers:
        - name: fjord
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- if .Values.publicAddresses }}
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: FJ_HOST_FILE, value: /etc/fjord/host}
            - {name: FJ_WEBRTC_TURN_IP_FILE, value: /etc/fjord/ip}
            {{- else }}
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: FJ_HOST, value: "$(HOST_IP):{{ .Values.ports.api }}"}
            - {name: FJ_WEBRTC_TURN_IP, value: $(HOST_IP)}
            {{- end }}
            - {name: FJ_PORT, value: "{{ .Values.ports.api }}"}
            - {name: FJ_METRICS_PORT, value: "{{ .Values.ports.metrics }}"}
            - {name: FJ_WEBRTC_TURN_LISTEN_IP, value: 0.0.0.0}
            - {name: FJ_WEBRTC_TURN_PORT_RANGE, value: "{{ .Values.ports.media }}-{{ .Values.ports.media }}"}
            - {name: FJ_DRAIN_TIMEOUT, value: "{{ .Values.drainSeconds }}"}
            - {name: FJ_DIST_ENABLED, value: "true"}
            - {name: FJ_DIST_MODE, value: name}
            - {name: FJ_DIST_NODE_NAME, value: fjord@$(POD_IP)}
            - {name: FJ_DIST_STRATEGY_NAME, value: KUBERNETES}
            - {name: FJ_DIST_KUBERNETES_SERVICE, value: {{ include "fjord.name" . }}-nodes}
            - {name: FJ_DIST_KUBERNETES_NAMESPACE, value: {{ .Release.Namespace }}}
            - {name: FJ_DIST_EXPECTED_NODES, value: "{{ .Values.replicas }}"}
            - {name: FJ_DIST_EPMD, value: {{ .Values.epmd | ternary "auto" "off" | quote }}}
            - {name: FJ_DIST_MIN_PORT, value: "{{ .Values.ports.distribution }}"}
            - {name: FJ_DIST_MAX_PORT, value: "{{ .Values.ports.distribution }}"}
            {{- range $end := .Values.oldSecrets | ternary (list "" "-old") (list "") }}
            {{- $variable := eq $end "" | ternary "_FILE" "_OLD_FILE" }}
            - {name: FJ_SERVER_API_TOKEN{{ $variable }}, value: /run/secrets/fjord/api-token{{ $end }}}
            - {name: FJ_DIST_COOKIE{{ $variable }}, value: /run/secrets/fjord/cookie{{ $end }}}
            - {name: FJ_SECRET_KEY_BASE{{ $variable }}, value: /run/secrets/fjord/key-base{{ $end }}}
            {{- end }}
            {{- range $name, $value := .Values.env }}
            - {name: {{ $name }}, value: {{ $value | toString | quote }}}
            {{- end }}
          ports:
            - {name: api, containerPort: {{ .Values.ports.api }}}
            - {name: media, containerPort: {{ .Values.ports.media }}, hostPort: {{ .Values.ports.media }}, protocol: UDP}
            - {name: metrics, containerPort: {{ .Values.ports.metrics }}}
            - {name: distribution, containerPort: {{ .Values.ports.distribution }}}
            {{- if .Values.epmd }}
            - {name: epmd, containerPort: 4369}
            {{- end }}
          livenessProbe:
            httpGet: {path: /livez, port: api}
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: api}
            periodSeconds: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /run/secrets/fjord, readOnly: true}
            - {name: files, mountPath: /app}
            {{- if .Values.publicAddresses }}
            - {name: addresses, mountPath: /etc/fjord/ip, subPathExpr: $(MACHINE).ip, readOnly: true}
            - {name: addresses, mountPath: /etc/fjord/host, subPathExpr: $(MACHINE).host, readOnly: true}
            {{- end }}
      volumes:
        - name: secrets
          secret: {secretName: {{ include "fjord.secret" . }}}
        {{- if not (include "fjord.persistent" .) }}
        - name: files
          emptyDir: {}
        {{- end }}
        {{- if .Values.publicAddresses }}
        - name: addresses
          configMap: {name: {{ include "fjord.name" . }}-addresses}
        {{- end }}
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

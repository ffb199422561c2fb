# Machines are emptied one after the other. Each waits until the calls on it have ended.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "fjord.name" . | quote }}
  labels: {{- include "fjord.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # by default, two unready pods block the drain of their machines
  selector:
    matchLabels: {{- include "fjord.selector" . | nindent 6 }}

apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "eider.name" . | quote }}
  labels: {{- include "eider.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # A pod that is not ready serves no queries, so it must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "eider.selector" . | nindent 6 }}

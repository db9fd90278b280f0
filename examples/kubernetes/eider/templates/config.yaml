{{- include "eider.check" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "eider.name" . | quote }}
  labels: {{- include "eider.labels" . | nindent 4 }}
data:
  {{- range $i := until (int .Values.replicas) }}
  {{ include "eider.name" $ }}-{{ $i }}.json: |
    {{- include "eider.podConfig" (list $ $i) | nindent 4 }}
  {{- end }}

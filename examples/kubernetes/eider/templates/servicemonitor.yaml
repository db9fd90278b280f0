{{- if .Values.metrics.serviceMonitor.enabled }}
{{- $endpoint := dict "port" "http" "scheme" (include "eider.scheme" .) }}
{{- if eq $endpoint.scheme "https" }}
  {{- $_ := set $endpoint "tlsConfig" (dict "insecureSkipVerify" true) }} {{- /* pods are scraped by IP address, which no certificate contains */}}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "eider.name" . | quote }}
  labels:
    {{- include "eider.labels" . | nindent 4 }}
    {{- with .Values.metrics.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  endpoints:
    - {{- mergeOverwrite $endpoint .Values.metrics.serviceMonitor.endpoint | toYaml | nindent 6 }}
  selector:
    matchLabels:
      {{- include "eider.selector" . | nindent 6 }}
      app.kubernetes.io/component: api
{{- end }}

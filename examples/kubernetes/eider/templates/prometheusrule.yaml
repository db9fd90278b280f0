{{- if dig "metrics" "prometheusRule" "enabled" false .Values.AsMap }}
{{- /* The Prometheus Operator names the job of a ServiceMonitor after its Service. */}}
{{- $job := printf `job="%s-api",namespace="%s"` (include "eider.name" .) .Release.Namespace }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "eider.name" . | quote }}
  labels:
    {{- include "eider.labels" . | nindent 4 }}
    {{- with .Values.metrics.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- .Files.Get "alerts.yml" | replace `job="eider"` $job | fromYaml | toYaml | nindent 2 }}
{{- end }}

{{- /* What the two Jobs have in common. */ -}}

{{- /* The name differs from that of the nodes, so that no Service selects the pod of a Job. */ -}}
{{- define "eider.jobLabels" -}}
app.kubernetes.io/name: eider-job
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /* A failed Job stays for its log, until the next one replaces it. */ -}}
{{- define "eider.hookPolicies" -}}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
{{- end }}

{{- /* A Job takes only the affinity for hosts. The anti-affinity of the nodes could exclude it from all of them. */ -}}
{{- define "eider.jobPod" -}}
restartPolicy: Never
securityContext: {{- include "eider.podSecurity" . | nindent 2 }}
{{ include "eider.placement" . }}
{{- with .Values.affinity.nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}

{{- define "eider.jobContainer" -}}
{{ include "eider.image" . }}
securityContext: {{- include "eider.containerSecurity" . | nindent 2 }}
resources: {{- toYaml .Values.resources | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- /*
The volume with the certificates, and with no other private key than that of the operator. It is optional, since the first Job
creates the Secret, and explains a missing file.
*/ -}}
{{- define "eider.jobCertificates" -}}
name: tls
secret:
  secretName: {{ include "eider.nodeSecret" . | quote }}
  optional: true
  defaultMode: 0440
  items:
    {{- $files := list "ca.pem" "operator-chart.pem" "operator-chart.key" }}
    {{- range $i := until (int .Values.replicas) }}
      {{- $files = append $files (printf "node-%s-%d.pem" (include "eider.name" $) $i) }}
    {{- end }}
    {{- range $files }}
    - {key: {{ . }}, path: {{ . }}}
    {{- end }}
{{- end }}

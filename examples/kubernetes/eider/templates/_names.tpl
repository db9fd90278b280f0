{{- /* The name of the StatefulSet, and the prefix of all other names. */ -}}
{{- define "eider.name" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if contains "eider" .Release.Name }}{{ .Release.Name }}
{{- else }}{{ .Release.Name }}-eider
{{- end }}
{{- end }}

{{- /* The DNS name of the headless Service for the cluster port. Each pod has a name below it. */ -}}
{{- define "eider.nodes" -}}
{{ include "eider.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- /* The Secret with the certificates of the nodes. */ -}}
{{- define "eider.nodeSecret" -}}
{{ .Values.certificates.nodes | default (printf "%s-nodes" (include "eider.name" .)) }}
{{- end }}

{{- /* The Secret of each key of the value sync, by the name of the key. */ -}}
{{- define "eider.keySecrets" -}}
{{- $secrets := dict }}
{{- range $key, $source := dig "sync" "keys" dict .Values.AsMap }}
  {{- $generated := printf "%s-key-%s" (include "eider.name" $) (lower $key | trimSuffix ".") }}
  {{- $_ := set $secrets $key ($source.secretName | default $generated) }}
{{- end }}
{{- toJson $secrets }}
{{- end }}

{{- define "eider.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "eider.selector" -}}
app.kubernetes.io/name: eider
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "eider.labels" -}}
{{ include "eider.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- /* The URL scheme of http_loc. */ -}}
{{- define "eider.scheme" -}}
{{- if or .Values.certificates.http .Values.config.http_auth }}https{{ else }}http{{ end }}
{{- end }}

{{- /* The container ports of encrypted DNS, by protocol. Their numbers differ, because Helm 3 merges ports by number. */ -}}
{{- define "eider.encrypted" -}}
{{- $all := dict "tls" (list "TCP" 10853) "quic" (list "UDP" 10854) "https" (list "TCP" 10443) }}
{{- $ports := dict }}
{{- if .Values.certificates.dns }}{{ range .Values.dnsOver }}{{ $_ := set $ports . (get $all .) }}{{ end }}{{ end }}
{{- toJson $ports }}
{{- end }}

{{- /* The Services for DNS clients: one for all pods, and optionally one for each pod. */ -}}
{{- $name := include "eider.name" . }}
{{- $service := .Values.service }}
{{- $requested := dict "type" $service.type "annotations" $service.annotations "spec" $service.spec }}
{{- $all := list (merge (dict "name" $name) ($service.perNode | ternary (dict "type" "ClusterIP") $requested)) }}
{{- if $service.perNode }}
  {{- range $i := until (int .Values.replicas) }}
    {{- $annotations := dict }}
    {{- if lt $i (len $service.nodeAnnotations) }}{{ $annotations = index $service.nodeAnnotations $i }}{{ end }}
    {{- $pod := printf "%s-%d" $name $i }}
    {{- $all = append $all (merge (dict "name" $pod "pod" $pod
        "annotations" (merge (dict) $annotations $service.annotations)) $requested) }}
  {{- end }}
{{- end }}
{{- /*
Both ports 853 exist even without a certificate, and then refuse connections. Helm 3 merges ports by number, so an upgrade
that added both at once would lose one.
*/ -}}
{{- $udp := list (dict "name" "dns" "protocol" "UDP" "port" 53 "targetPort" "dns")
    (dict "name" "dns-quic" "protocol" "UDP" "port" 853 "targetPort" "dns-quic") }}
{{- $tcp := list (dict "name" "dns-tcp" "protocol" "TCP" "port" 53 "targetPort" "dns-tcp")
    (dict "name" "dns-tls" "protocol" "TCP" "port" 853 "targetPort" "dns-tls") }}
{{- if hasKey (include "eider.encrypted" . | fromJson) "https" }}
  {{- $tcp = append $tcp (dict "name" "dns-https" "protocol" "TCP" "port" 443 "targetPort" "dns-https") }}
{{- end }}
{{- range $svc := $all }}
{{- $internal := eq $svc.type "ClusterIP" }}
{{- range $part, $ports := (and $service.split (not $internal)) | ternary (dict "-udp" $udp "-tcp" $tcp) (dict "" (concat $udp $tcp)) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ printf "%s%s" $svc.name $part | quote }}
  labels: {{- include "eider.labels" $ | nindent 4 }}
  {{- with $svc.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $svc.type }}
  ipFamilyPolicy: PreferDualStack
  {{- if not $internal }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy }}
  {{- end }}
  {{- with $svc.spec }}{{ toYaml . | nindent 2 }}{{ end }}
  selector:
    {{- include "eider.selector" $ | nindent 4 }}
    {{- with $svc.pod }}
    statefulset.kubernetes.io/pod-name: {{ . | quote }}
    {{- end }}
  ports: {{- toYaml $ports | nindent 4 }}
{{- end }}
{{- end }}

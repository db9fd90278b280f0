{{- /*
The Job that runs before Helm changes any object, and its permissions. It creates the missing Secrets, and makes the members of
the cluster and their volumes follow the value replicas. It can neither read nor replace a Secret.
*/ -}}
{{- $name := include "eider.name" . }}
{{- $job := printf "%s-prepare" $name }}
{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- define "eider.permissionHook" -}}
helm.sh/hook-weight: "-1"
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $job }}
  labels: {{- include "eider.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    {{- include "eider.permissionHook" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $job }}
  labels: {{- include "eider.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    {{- include "eider.permissionHook" . | nindent 4 }}
rules:
  {{- $generatedKeys := list }}
  {{- range $key, $secret := include "eider.keySecrets" . | fromJson }}
    {{- if not (get $.Values.sync.keys $key).secretName }}{{ $generatedKeys = append $generatedKeys $secret }}{{ end }}
  {{- end }}
  {{- if or $generatedKeys (not .Values.certificates.nodes) }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  {{- end }}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name | quote }}]}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [list]}
  {{- /* The first pod is never new. An empty list of names would allow all claims. */}}
  {{- with untilStep 1 (int .Values.replicas) 1 }}
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [delete]
    resourceNames:
      {{- range . }}
      - data-{{ $name }}-{{ . }}
      {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $job }}
  labels: {{- include "eider.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    {{- include "eider.permissionHook" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $job }}}
subjects:
  - {kind: ServiceAccount, name: {{ $job }}, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  labels: {{- include "eider.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    {{- include "eider.hookPolicies" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "eider.jobLabels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $job }}
      {{- include "eider.jobPod" . | nindent 6 }}
      containers:
        - name: prepare
          {{- include "eider.jobContainer" . | nindent 10 }}
          args:
            - cluster
            - prepare-chart
            - --name={{ $name }}
            - {{ printf "--cluster=%v" (.Values.config.cluster | default $name) | quote }}
            - --replicas={{ .Values.replicas }}
            - --tls-dir=/etc/eider/tls
            {{- with .Values.certificates.nodes }}
            - --node-secret={{ . }}
            {{- end }}
            {{- range $generatedKeys }}
            - --key-secret={{ . }}
            {{- end }}
            {{- if .Values.sync }}
            - --syncs
            {{- end }}
            {{- if .Values.allowQuorumLoss }}
            - --keep-members
            {{- end }}
          volumeMounts:
            - {name: tls, mountPath: /etc/eider/tls, readOnly: true}
      volumes:
        - {{- include "eider.jobCertificates" . | nindent 10 }}

{{- /* The value sync as the files of `eider sync`, and the Job that applies them after Helm has changed all other objects. */ -}}
{{- with .Values.sync }}
{{- $name := include "eider.name" $ }}
{{- $file := omit (deepCopy .) "keys" }}
{{- $data := dict }}

{{- range $zone, $settings := $file.zones }}
  {{- if hasKey $settings "records" }}
    {{- /* The keys of a ConfigMap have few characters. A hash keeps other names apart. */}}
    {{- $stem := $zone | trimSuffix "." }}
    {{- if not (regexMatch "^[a-zA-Z0-9][-._a-zA-Z0-9]{0,199}$" $stem) }}
      {{- $stem = printf "%s-%s" (regexReplaceAll "[^-a-zA-Z0-9]" $stem "_" | trunc 100) (sha256sum $zone | trunc 8) }}
    {{- end }}
    {{- $_ := set $data (printf "%s.zone" $stem) $settings.records }}
    {{- $_ := set (unset $settings "records") "file" (printf "%s.zone" $stem) }}
  {{- end }}
{{- end }}

{{- $secrets := include "eider.keySecrets" $ | fromJson }}
{{- $keys := dict }}
{{- range $key, $source := .keys }}
  {{- $_ := set $keys $key (set (pick $source "algorithm") "secret_file" (printf "/etc/eider/keys/%s/secret" (get $secrets $key))) }}
{{- end }}
{{- $_ := set $data "eider.json" (set $file "keys" $keys | toPrettyJson) }}

{{- /* A sync must stay at one node, so the Job gets the names of the pods. A Service would spread its connections. */}}
{{- $nodes := dict }}
{{- range $i := until (int $.Values.replicas) }}
  {{- $pod := printf "%s-%d" $name $i }}
  {{- $host := printf "%s.%s" $pod (include "eider.nodes" $) }}
  {{- $_ := set $nodes $pod (dict "raft_loc" (print $host ":4321") "query_loc" ":10053" "operator_loc" (print $host ":8053")) }}
{{- end }}
{{- $cluster := dict "cluster" ($.Values.config.cluster | default $name) "tls" (dict "ca_file" "/etc/eider/tls/ca.pem") "nodes" $nodes }}
{{- $_ := set $data "nodes.json" (toPrettyJson $cluster) }}

{{- $connection := list "--config=/etc/eider/sync/nodes.json" "--cert=/etc/eider/tls/operator-chart.pem" }}
{{- $force := list }}
{{- range $.Values.syncForce }}{{ $force = append $force (printf "--force=%s" .) }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-sync
  labels: {{- include "eider.labels" $ | nindent 4 }}
data: {{- toYaml $data | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-sync
  labels: {{- include "eider.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    {{- include "eider.hookPolicies" $ | nindent 4 }}
spec:
  # The restart of a pod can interrupt one attempt.
  backoffLimit: 1
  template:
    metadata:
      labels: {{- include "eider.jobLabels" $ | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      {{- include "eider.jobPod" $ | nindent 6 }}
      initContainers:
        - name: wait
          {{- include "eider.jobContainer" $ | nindent 10 }}
          args: {{- concat (list "cluster" "wait" "--upgraded" "--timeout=15m") $connection | toYaml | nindent 12 }}
          volumeMounts:
            - {name: tls, mountPath: /etc/eider/tls, readOnly: true}
            - {name: files, mountPath: /etc/eider/sync, readOnly: true}
      containers:
        - name: sync
          {{- include "eider.jobContainer" $ | nindent 10 }}
          args: {{- concat (list "sync" "--yes") $force $connection (list "/etc/eider/sync/eider.json") | toYaml | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: tls, mountPath: /etc/eider/tls, readOnly: true}
            - {name: files, mountPath: /etc/eider/sync, readOnly: true}
            {{- if $secrets }}
            - {name: keys, mountPath: /etc/eider/keys, readOnly: true}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - {{- include "eider.jobCertificates" $ | nindent 10 }}
        - name: files
          configMap: {name: {{ $name }}-sync}
        {{- if $secrets }}
        # They are optional, so that the sync reports a missing Secret. Otherwise its pod would wait for it.
        - name: keys
          projected:
            defaultMode: 0440
            sources:
              {{- range values $secrets | uniq | sortAlpha }}
              - secret: {name: {{ quote . }}, optional: true, items: [{key: secret, path: {{ . }}/secret}]}
              {{- end }}
        {{- end }}
{{- end }}

{{- /*
Refuses an upgrade that would restart a pod which the quorum needs. Kubernetes restarts the pods from the last to the first. It
waits for those that it has replaced, but not for the others. Without access to a cluster, as in `helm template`, no pod is found.
*/ -}}
{{- define "eider.checkQuorum" -}}
{{- if and .Release.IsUpgrade (not .Values.allowQuorumLoss) }}
  {{- $name := include "eider.name" . }}
  {{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
  {{- $replicas := min $running .Values.replicas | int }}
  {{- $down := list }}
  {{- range $i := until $replicas }}
    {{- $podName := printf "%s-%d" $name $i }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
    {{- $ready := false }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $ready = not $pod.metadata.deletionTimestamp }}{{ end }}
    {{- end }}
    {{- if not $ready }}
      {{- $down = append $down $podName }}
    {{- else if and $down (le (sub $replicas (add1 (len $down))) (div $replicas 2)) }}
      {{- fail (printf (print
          "\n\n"
          "Not ready: %s. Restarting %s would leave the cluster without a quorum. Wait until all pods are ready. "
          "If this upgrade is the repair, add --set allowQuorumLoss=true.\n") (join ", " $down) $podName) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

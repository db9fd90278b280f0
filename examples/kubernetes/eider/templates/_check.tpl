{{- /* Reports all errors in the values that the schema cannot detect, each with its fix. */ -}}
{{- define "eider.check" -}}
{{- $name := include "eider.name" . }}
{{- $v := .Values }}
{{- $errors := list }}

{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) }}
  {{- $errors = append $errors (printf (print
      "The name %q is not a valid Service name: it must start with a letter and contain only lower-case letters, "
      "digits and -. Choose another release name, or --set fullnameOverride=dns.") $name) }}
{{- else if gt (len $name) 52 }}
  {{- $errors = append $errors (printf (print
      "The name %s has %d characters, but the name of a StatefulSet can have at most 52. "
      "Choose a shorter release name, or --set fullnameOverride=dns.") $name (len $name)) }}
{{- end }}

{{- $replicas := int $v.replicas }}
{{- if eq (mod $replicas 2) 0 }}
  {{- $errors = append $errors (printf
      "replicas is %d. Changes need a majority, so %d nodes tolerate no more failures than %d. Use %d or %d."
      $replicas $replicas (sub $replicas 1) (sub $replicas 1) (add $replicas 1)) }}
{{- end }}

{{- if not $v.image.repository }}
  {{- $errors = append $errors (printf (print
      "image.repository is not set. Push the image of the release to a registry that your hosts can reach, "
      "and set it:\n\n"
      "  skopeo copy --all oci-archive:eider-%s-image.tar docker://registry.example.org/eider:%s\n"
      "  helm ... --set image.repository=registry.example.org/eider") .Chart.AppVersion .Chart.AppVersion) }}
{{- end }}

{{- if not $v.certificates.nodes }}
  {{- $nodes := "" }}
  {{- range $i := until (max 5 $replicas | int) }}{{ $nodes = printf "%s --node %s-%d=%s-%d.%s" $nodes $name $i $name $i (include "eider.nodes" $) }}{{ end }}
  {{- $dir := printf "%s-cluster" $name }}
  {{- $init := printf "eider cluster init %s --cluster %s%s" $dir ($v.config.cluster | default $name) $nodes }}
  {{- $create := printf
      "kubectl -n %s create secret generic %s-nodes --from-file=%s/secret.key $(printf -- '--from-file=%%s ' %s/tls/ca.pem %s/tls/node-*)"
      .Release.Namespace $name $dir $dir $dir }}
  {{- $errors = append $errors (printf (print
      "The nodes need certificates. Create them once and store them in a Secret in the namespace %s, "
      "which must exist:\n\n"
      "  %s\n"
      "  %s\n"
      "  helm ... --set certificates.nodes=%s-nodes\n\n"
      "Keep the directory %s: it contains the only copy of the CA key.") .Release.Namespace $init $create $name $dir) }}
{{- end }}

{{- range $key := list "nodes" "join" "expect" "tls" "secret_file" "plaintext" }}
  {{- if hasKey $v.config $key }}
    {{- $errors = append $errors (printf "config.%s is set by the chart. Remove it; put keys of \"nodes\" under nodeConfig." $key) }}
  {{- end }}
{{- end }}
{{- range $key := list "raft_loc" "raft_listen" "query_loc" "query_tls_loc" "query_quic_loc" "query_https_loc"
    "query_cert_file" "query_key_file" "admin_loc" "operator_loc" "http_loc" "http_cert_file" "http_key_file" "data_dir"
    "cert_file" "key_file" }}
  {{- if hasKey $v.nodeConfig $key }}
    {{- $errors = append $errors (printf (print
        "nodeConfig.%s is set by the chart. Remove it; the Services define the ports, "
        "and certificates are set under certificates.") $key) }}
  {{- end }}
{{- end }}
{{- if hasKey $v.nodeConfig "voter" }}
  {{- $errors = append $errors (print
      "nodeConfig.voter would apply to all nodes, but some must be voters. "
      "Remove it; `eider cluster demote` makes one node a non-voter.") }}
{{- end }}

{{- if and $v.service.nodeAnnotations (not $v.service.perNode) }}
  {{- $errors = append $errors "service.nodeAnnotations requires a Service for each node. Add --set service.perNode=true." }}
{{- else if gt (len $v.service.nodeAnnotations) $replicas }}
  {{- $errors = append $errors (printf "service.nodeAnnotations has %d items, but replicas is %d. Use at most one item per node."
      (len $v.service.nodeAnnotations) $replicas) }}
{{- end }}

{{- if $errors }}{{ fail (printf "\n\n%s\n" (join "\n\n" $errors)) }}{{ end }}
{{- end }}

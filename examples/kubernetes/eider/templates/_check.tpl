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

{{- if and $v.sync (not $v.sync.owner) }}
  {{- $errors = append $errors "sync.owner is not set. Add for example: sync: {owner: chart}" }}
{{- end }}
{{- range $zone, $settings := dig "sync" "zones" dict $v.AsMap }}
  {{- if hasKey $settings "file" }}
    {{- $errors = append $errors (printf
        "sync.zones: the zone %s has a file, which no pod can read. Give its text as \"records\", for example with --set-file." $zone) }}
  {{- end }}
{{- end }}
{{- range $key, $secret := include "eider.keySecrets" . | fromJson }}
  {{- if or (gt (len $secret) 253) (not (regexMatch "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$" $secret)) }}
    {{- $errors = append $errors (printf
        "sync.keys: the key %q cannot have the Secret %q, whose name is invalid. Rename the key, or give it a secretName." $key $secret) }}
  {{- end }}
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
{{- end }}

{{- $addresses := $v.service.publicAddresses | default list }}
{{- if and $addresses (hasKey $v.nodeConfig "public_addrs") }}
  {{- $errors = append $errors "service.publicAddresses and nodeConfig.public_addrs exclude each other. Remove the second." }}
{{- else if and (gt (len $addresses) 1) (not $v.service.perNode) }}
  {{- $errors = append $errors (printf (print
      "service.publicAddresses has %d items, but all pods share one Service. Add --set service.perNode=true, "
      "or give the addresses of that Service as one item: [[192.0.2.1, \"2001:db8::1\"]].") (len $addresses)) }}
{{- end }}

{{- if and (dig "metrics" "prometheusRule" "enabled" false $v.AsMap) (not $v.metrics.serviceMonitor.enabled) }}
  {{- $errors = append $errors
      "metrics.prometheusRule needs the job of the ServiceMonitor. Add --set metrics.serviceMonitor.enabled=true." }}
{{- end }}

{{- if $errors }}{{ fail (printf "\n\n%s\n" (join "\n\n" $errors)) }}{{ end }}
{{- end }}

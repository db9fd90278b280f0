{{- /*
The part of a pod's cluster-config.json whose change restarts the pods; the argument is (list CHART ORDINAL).
*/ -}}
{{- define "eider.config" -}}
{{- $chart := index . 0 }}
{{- $pod := printf "%s-%d" (include "eider.name" $chart) (index . 1) }}
{{- $nodes := include "eider.nodes" $chart }}
{{- $node := dict "raft_loc" (printf "%s.%s:4321" $pod $nodes) "raft_listen" ":4321" "query_loc" ":10053"
    "operator_loc" ":8053" "http_loc" ":9153" "data_dir" "/var/lib/eider" }}
{{- range $protocol, $port := include "eider.encrypted" $chart | fromJson }}
  {{- $_ := merge $node (dict (printf "query_%s_loc" $protocol) (printf ":%v" (last $port))
      "query_cert_file" "/etc/eider/dns/tls.crt" "query_key_file" "/etc/eider/dns/tls.key") }}
{{- end }}
{{- if $chart.Values.certificates.http }}
  {{- $_ := merge $node (dict "http_cert_file" "/etc/eider/http/tls.crt" "http_key_file" "/etc/eider/http/tls.key") }}
{{- end }}
{{- $config := dict "cluster" (include "eider.name" $chart) "auto_join" true }}
{{- if $chart.Values.backupVolume }}
  {{- $_ := set $config "backup" (dict "dir" "/var/backups/eider") }}
{{- end }}
{{- $own := dict "join" (list (printf "%s:4321" $nodes)) "tls" (dict "ca_file" "/etc/eider/tls/ca.pem")
    "secret_file" "/etc/eider/tls/secret.key" "nodes" (dict $pod (merge $node $chart.Values.nodeConfig)) }}
{{- mergeOverwrite $config (deepCopy $chart.Values.config) $own | toJson }}
{{- end }}

{{- /*
The whole cluster-config.json of a pod, with the same argument. The keys that it adds change with the number of replicas, which
must not restart the existing pods. A node no longer needs "expect" once it has joined, and it reloads "public_addrs" by itself.
*/ -}}
{{- define "eider.podConfig" -}}
{{- $chart := index . 0 }}
{{- $ordinal := index . 1 }}
{{- $config := include "eider.config" . | fromJson | merge (dict "expect" (int $chart.Values.replicas)) }}
{{- $addresses := $chart.Values.service.publicAddresses | default list }}
{{- $item := $chart.Values.service.perNode | ternary $ordinal 0 }}
{{- if lt $item (len $addresses) }}
  {{- with index $addresses $item }}
    {{- $_ := set (values $config.nodes | first) "public_addrs" (kindIs "string" . | ternary (list .) .) }}
  {{- end }}
{{- end }}
{{- toPrettyJson $config }}
{{- end }}

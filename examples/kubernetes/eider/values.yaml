# See docs/containers.md for a walkthrough and a description of each key.

# Number of nodes. 3 accept changes with one node down, 5 with two. Change it here, not with `kubectl scale`:
# the chart gives new pods their configuration, and removes the nodes of deleted pods from the cluster.
replicas: 3

# `helm upgrade` is refused if pods are down and restarting another one would cost the quorum. true skips this check,
# and changes `replicas` without removing nodes from the cluster. Use it only for a repair.
allowQuorumLoss: false

image:
  # Required: the repository to which you pushed the image, such as registry.example.org/eider.
  repository: ""
  tag: ""                     # default: the appVersion of the chart
  pullPolicy: IfNotPresent
  pullSecrets: []             # [{name: registry}]

# Zones, TSIG keys, views and access rules, as in the file of `eider sync` (see docs/git.md). A Job applies them after each
# installation, upgrade and rollback, and no pod restarts. Keys, views and rules that leave this value leave the cluster.
sync: {}
#  owner: chart               # required; with only the owner, all its keys, views and rules are removed
#  zones:
#    example.org:
#      dnssec: "on"           # any setting of `eider zone set`; quote values such as "on", and numbers
#      records: |             # a zone file
#        $TTL 1h
#        @   SOA ns1 hostmaster 1 2h 15m 2w 5m
#        @   NS  ns1
#        ns1 A   192.0.2.1
#  keys:
#    external-dns: {}         # the chart generates the Secret NAME-key-external-dns, with the item "secret"
#    ns2: {secretName: ns2-tsig, algorithm: hmac-sha512}   # your own Secret, with that item
#  views:
#    office: [10.0.0.0/8]
#  rules:
#    - --zone example.org --key external-dns --allow update,transfer --own --type A,AAAA,CNAME

# Consents for `eider sync --force`, such as [exposure]. They hold for each upgrade that has or reuses this value, so remove it soon.
syncForce: []

# Names of Secrets in the namespace of the release. Pods load renewed certificates within two minutes, without a restart.
certificates:
  # By default, the installation generates the Secrets NAME-nodes and NAME-ca. Your own Secret needs ca.pem, secret.key,
  # operator-chart.pem and its key, and node-POD.pem and its key for each pod. All its files are mounted at /etc/eider/tls.
  nodes: ""
  # A Secret of type kubernetes.io/tls for encrypted DNS, for example from cert-manager; see dnsOver. Without it, the Services
  # still have port 853, but connections are refused.
  dns: ""
  # A Secret of the same type, possibly the same one, for the HTTP API and the web interface. Without it, they are only
  # available through `kubectl port-forward`.
  http: ""
  # A Secret whose ca.crt has the private CAs of alert targets or of an identity provider. Public CAs remain trusted.
  # Unlike the others, it is read only once: after you change it, restart the pods.
  extraCA: ""

# Protocols that use certificates.dns: tls and quic on port 853, https on port 443.
dnsOver: [tls, quic]

# Cluster-wide keys of cluster-config.json (see docs/reference/configuration.md):
#   {auto_zone: true, query_acl: {deny: [192.0.2.0/24]}, limits: {rrl: 500}}
config: {}
# Keys under "nodes", applied to every node: {stale_limit: 24h, labels: {site: north}}
nodeConfig: {}

# The volume of each pod. These keys cannot be changed after installation.
storage:
  size: 2Gi
  className: ""               # default: the default StorageClass

# Each node writes a backup every 24 hours and keeps 7; change this with config.backup.every and config.backup.keep.
# By default, the backups are on the volume of the pod, and are lost with it. This is another volume for them, which all
# pods can write to, in the format of a pod's `volumes`: {persistentVolumeClaim: {claimName: dns-backups}}.
backupVolume: {}

# The DNS Services.
service:
  type: ClusterIP             # LoadBalancer for public access
  # Create a Service for each pod (RELEASE-0, RELEASE-1...), so that each NS record has its own address. The shared Service
  # is then only for clients inside Kubernetes.
  perNode: false
  # Local preserves client addresses, which access lists, rate limits and DNS Cookies need.
  externalTrafficPolicy: Local
  # For load balancers that do not support UDP and TCP in one Service: create NAME-udp and NAME-tcp. Use annotations to give
  # both the same address.
  split: false
  annotations: {}
  # With perNode: additional annotations for the Service of each pod, in order. Most load balancers accept a fixed address here:
  #   [{metallb.io/loadBalancerIPs: 192.0.2.1}, {metallb.io/loadBalancerIPs: 192.0.2.2}, {metallb.io/loadBalancerIPs: 192.0.2.3}]
  nodeAnnotations: []
  # The addresses at which clients reach the Services. `eider connect` and `--follow-nodes` need them. With perNode, give one
  # item for each pod, in order; otherwise one item. An item can be a list: [192.0.2.1, [192.0.2.2, "2001:db8::2"], 192.0.2.3]
  # The pods take a change within two minutes, without a restart.
  publicAddresses: []
  # Additional keys for the spec of the Services: {loadBalancerClass: example.org/internal}
  spec: {}

# The Service RELEASE-api: HTTP API and web interface (9153), and the port for operators with a certificate or token (8053).
api:
  type: ClusterIP
  https: false                # add port 443, for `eider https enable`
  annotations: {}

metrics:
  # Add prometheus.io/scrape annotations to the pods.
  annotations: true
  # Create a ServiceMonitor for the Prometheus Operator.
  serviceMonitor:
    enabled: false
    labels: {}                # labels that your Prometheus selects: {release: prometheus}
    # Additional keys for the endpoint. config.http_auth requires a token: {authorization: {credentials: {name: eider, key: token}}}
    endpoint: {interval: 30s}
  # Create a PrometheusRule with the alerts of docs/reference/alerts.md. It requires the ServiceMonitor.
  prometheusRule:
    enabled: false
    labels: {}                # labels that your Prometheus selects

# Allow only pods of this release to reach the cluster port. The port grants full control; it is also protected by certificates.
networkPolicy: true

# The request covers an office with one zone that DHCP keeps busy; with many busy zones, add 128Mi for their history.
# A million names need 270 MB, and up to 1 GB while loading. A CPU limit adds latency. The Jobs get the same values.
resources:
  requests: {cpu: 100m, memory: 256Mi}

args: []                      # additional arguments for `eider node`: [--log-level, debug]
env: []                       # additional environment variables: [{name: HTTPS_PROXY, value: "http://proxy.example.org:3128"}]
extraVolumes: []              # additional volumes of the pods: [{name: geoip, persistentVolumeClaim: {claimName: geoip}}]
extraVolumeMounts: []         # and their mounts: [{name: geoip, mountPath: /etc/geoip, readOnly: true}]
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}                  # pods are spread over hosts and zones by default
priorityClassName: ""

fullnameOverride: ""          # name of all objects. Default: the release name, plus "-eider" unless it contains "eider"

package nsd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// zoneOptions are the attributes of zones and patterns.
var zoneOptions = plan.NewOptionTable(`name zonefile request-xfr provide-xfr allow-notify notify allow-query `+
	`include-pattern allow-axfr-fallback notify-retry catalog catalog-member-pattern`,
	map[string]string{
		plan.SourceAddrs: "outgoing-interface",
		plan.HintJournal: "store-ixfr create-ixfr ixfr-number ixfr-size",
		plan.HintTimers:  "max-refresh-time min-refresh-time max-retry-time min-retry-time min-expire-time",
		plan.HintChecks:  "verify-zone verifier verifier-feed-zone verifier-timeout",
		plan.HintMetrics: "zonestats",
		"`eider config set limits.pull_memory=BYTES`":   "size-limit-xfr",
		"`eider config set limits.rrl_exempt=PREFIXES`": "rrl-whitelist",
		"primaries are tried in turn":                   "multi-master-check multi-primary-check",
		"`eider zone set ZONE member=CATALOG`":          "catalog-producer-zone",
	}, nil)

// serverOptions are the attributes of the server section.
var serverOptions = plan.NewOptionTable(`zonesdir zonelistfile minimal-responses refuse-any
	drop-updates confine-to-zone answer-cookie reuseport ip-transparent ip-freebind debug-mode database
	difffile chroot username pidfile xfrdfile xfrdir zonefiles-check zonefiles-write xfrd-reload-timeout server-count
	cpu-affinity xfrd-cpu-affinity use-systemd reload-config send-buffer-size receive-buffer-size tcp-mss
	outgoing-tcp-mss rrl-size xdp-interface xdp-program-path xdp-program-load xdp-bpffs-path xdp-force-copy`,
	map[string]string{
		plan.HintListen: "ip-address interface port do-ip4 do-ip6 ip4-only ip6-only",
		plan.Order:      "round-robin",
		"`query_tls_loc`, `query_cert_file` and `query_key_file` of each node in the configuration": "tls-service-key tls-service-pem " +
			"tls-service-ocsp tls-port",
		plan.SetLimits: "tcp-count tcp-listen-queue tcp-query-count tcp-timeout tcp-reject-overflow ipv4-edns-size ipv6-edns-size " +
			"xfrd-tcp-max xfrd-tcp-pipeline rrl-ratelimit rrl-slip rrl-whitelist-ratelimit rrl-ipv4-prefix-length rrl-ipv6-prefix-length",
		plan.HintMetrics: "statistics metrics-enable metrics-interface metrics-port metrics-path",
		plan.HintLogs:    "logfile log-only-syslog log-time-ascii log-time-iso verbosity",
		"cookie secrets are rotated automatically, or by `eider cluster rotate-cookies`": "cookie-secret cookie-secret-file " +
			"cookie-staging-secret",
		"the system's CA certificates": "tls-cert-bundle",
		plan.SetProxy:                  "proxy-protocol-port allow-proxy",
		"":                             "identity version nsid hide-version hide-identity",
	}, plan.OptionTable{
		"tls-auth-port": plan.Supported, // only admits clients by certificate
		"tls-auth-xfr-only": plan.Restrictive(access.Transfer,
			"`eider acl add --zone ZONE --key KEY --tls --allow transfer`, with a TSIG key instead of the certificate"),
	})

// sectionOptions are the sections that the reader does not convert.
var sectionOptions = plan.NewOptionTable("",
	map[string]string{plan.HintControl: "remote-control", plan.HintChecks: "verify", plan.HintDnstap: "dnstap"}, nil)

// checkOptions calls plan.Plan.CheckOption for each attribute and returns the operations to deny.
func (r *reader) checkOptions(attrs []attribute, options plan.OptionTable, section string) (closed access.Operation) {
	for _, a := range attrs {
		name := a.name
		if strings.HasPrefix(name, "server-") && strings.HasSuffix(name, "-cpu-affinity") {
			name = "cpu-affinity"
		}
		if a.value(0) == "no" && (name == "tls-auth-xfr-only" || name == "round-robin") {
			continue
		}
		closed |= r.plan.CheckOption(a.at, options, name, section)
	}
	return closed
}

// maxValues is the maximum number of values by attribute. The default is one.
var maxValues = map[string]int{
	"request-xfr": 4, "provide-xfr": 3, "allow-notify": 2, "allow-query": 2, "allow-proxy": 2, "notify": 2,
	"ip-address": 1 << 10, "interface": 1 << 10, "cpu-affinity": 1 << 10,
}

// checkValueCount returns an error if a has too many values. After a missing colon or space, the
// next attribute would be ignored, and it might restrict access. NSD also rejects such a file.
func (a *attribute) checkValueCount() error {
	limit := max(maxValues[a.name], 1)
	if len(a.values) > limit {
		return fmt.Errorf("%s: unexpected %q after %q; an attribute name must end with a colon and a space",
			a.at, plan.Truncate(a.values[limit]), a.name+":")
	}
	return nil
}

// addListeners records the `ip-address` attributes. The default is all addresses.
func (r *reader) addListeners() {
	port := ""
	var hosts []string
	for i := range r.sections {
		s := &r.sections[i]
		if s.kind != "server" {
			continue
		}
		port = cmp.Or(s.value("port"), port)
		for _, a := range s.attrs {
			if a.name == "ip-address" || a.name == "interface" {
				hosts = append(hosts, a.value(0))
			}
		}
	}
	if hosts == nil {
		r.plan.AddListener("", port)
	}
	for _, h := range hosts {
		host, ownPort, _ := strings.Cut(h, "@")
		r.plan.AddListener(host, cmp.Or(ownPort, port))
	}
}

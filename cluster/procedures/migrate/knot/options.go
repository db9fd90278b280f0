package knot

import (
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// hintRecords is the closest equivalent of records that Knot generates.
const hintRecords = "static records: `eider record add`"

// zoneOptions are the options of zones and templates, including names from before Knot 3.0.
var zoneOptions = plan.NewOptionTable(`id domain template storage file master notify acl dnssec-signing dnssec-policy
	serial-policy serial-modulo zonemd-generate zonefile-sync zonefile-load zonefile-skip default-ttl catalog-role
	catalog-template catalog-zone catalog-group provide-ixfr adjust-threads journal-content notify-delay update-delay
	comment module global-module ixfr-benevolent ixfr-by-one ixfr-from-axfr master-pin-tolerance zone-db-input
	zone-db-output include-from reverse-generate kasp-db kasp-db-max-size max-kasp-db-size journal-db journal-db-mode
	journal-db-max-size max-journal-db-size timer-db timer-db-max-size max-timer-db-size max-journal-usage
	max-journal-depth max-zone-size request-edns-option disable-any`,
	map[string]string{
		plan.HintJournal: "journal-max-usage journal-max-depth",
		plan.HintChecks:  "semantic-checks",
		plan.HintTimers: "refresh-min-interval refresh-max-interval retry-min-interval retry-max-interval " +
			"expire-min-interval expire-max-interval min-refresh-interval max-refresh-interval",
		plan.HintForwarding:                           "ddns-master",
		"`eider config set limits.pull_memory=BYTES`": "zone-max-size",
		"": "dnssec-validation external-validation",
		"`eider dnssec ds ZONE`, for the registrar":                        "ds-push",
		"digests are always verified when a zone is loaded or transferred": "zonemd-verify",
	}, nil)

// moduleOptions are the modules, without the prefix mod- and the ID.
var moduleOptions = plan.NewOptionTable(`alias queryacl onlinesign synthrecord geoip dnsproxy authsignal whoami online-sign`,
	map[string]string{
		plan.HintDnstap:                      "dnstap probe",
		plan.HintMetrics:                     "stats",
		"":                                   "dnserr ecs",
		"`eider config set limits.rrl=RATE`": "rrl",
		"cookies are always answered":        "cookies",
		"`eider config set limits.rrl=RATE`, against spoofed queries": "noudp",
	}, plan.OptionTable{
		plan.UnknownOption: plan.Restrictive(plan.AllOperations, "`--ignore` with the name of the module, if it restricts no access"),
	})

// sectionOptions are the sections. Those of modules are checked where zones refer to them.
var sectionOptions = plan.NewOptionTable(`server zone template acl key remote remotes include database xdp `+
	`module policy keystore submission dnskey-sync external comment`,
	map[string]string{
		plan.HintControl: "control",
		plan.HintLogs:    "log",
		plan.HintMetrics: "statistics",
	}, nil)

// serverOptions are the options of the server section.
var serverOptions = plan.NewOptionTable(`automatic-acl comment rundir user pidfile udp-workers tcp-workers
	background-workers async-start tcp-idle-timeout tcp-io-timeout tcp-remote-io-timeout tcp-reuseport tcp-fastopen
	quic-max-clients quic-outbuf-max-size quic-idle-close-timeout tls-io-timeout remote-pool-limit remote-pool-timeout
	remote-retry-delay socket-affinity edns-client-subnet dbus-event dbus-init-delay ca-file tls-ca
	workers max-conn-idle max-conn-handshake max-conn-reply max-tcp-clients tcp-handshake-timeout tcp-reply-timeout
	max-udp-payload max-ipv4-udp-payload max-ipv6-udp-payload rate-limit rate-limit-slip rate-limit-table-size
	rate-limit-whitelist`,
	map[string]string{
		plan.HintListen: "listen",
		plan.Order:      "answer-rotation",
		plan.SetLimits:  "tcp-max-clients udp-max-payload udp-max-payload-ipv4 udp-max-payload-ipv6",
		plan.SetProxy:   "proxy-allowlist",
		"`query_xdp` of each node in the configuration":       "listen-xdp",
		"`query_quic_loc` of each node in the configuration":  "listen-quic",
		"`query_tls_loc` of each node in the configuration":   "listen-tls",
		"`query_cert_file` of each node in the configuration": "cert-file",
		"`query_key_file` of each node in the configuration":  "key-file",
		"": "identity nsid version",
	}, nil)

// checkGlobalOptions checks the sections and server options, and sets r.closed.
func (r *reader) checkGlobalOptions() {
	for _, kind := range slices.Sorted(maps.Keys(r.items)) {
		if !strings.HasPrefix(kind, "mod-") {
			r.closed |= r.plan.CheckOption(r.items[kind][0].at, sectionOptions, kind, "the configuration")
		}
	}
	for _, it := range r.items["remote"] {
		if it.last("via") != "" {
			r.plan.Difference(it.at, plan.SourceAddrs, "`via` in remote is ignored")
		}
	}
	for _, it := range r.items["server"] {
		for _, l := range it.lines {
			if l.key == "answer-rotation" && (slices.Contains(l.values, "off") || slices.Contains(l.values, "false")) {
				continue
			}
			r.closed |= r.plan.CheckOption(l.at, serverOptions, l.key, "server")
		}
	}
}

// checkZoneOptions checks the options of a zone or template once, and returns the operations to
// deny.
func (r *reader) checkZoneOptions(it *item) access.Operation {
	if it == nil {
		return 0
	}
	if !it.checked {
		it.checked = true
		for _, l := range it.lines {
			it.closed |= r.plan.CheckOption(l.at, zoneOptions, l.key, "zone")
		}
	}
	return it.closed
}

// addListeners records the `listen` addresses. Knot has no default.
func (r *reader) addListeners() {
	for _, s := range r.items["server"] {
		for _, l := range s.all("listen") {
			host, port, _ := strings.Cut(l, "@")
			r.plan.AddListener(host, port)
		}
	}
}

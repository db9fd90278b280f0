package knot

import (
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// Closest equivalents that several options share.
const (
	hintSigning = "`eider zone set ZONE dnssec=...`"
	hintJournal = "`eider zone set ZONE journal=...`"
	hintTimers  = "the timers in the SOA record"
	hintListen  = "`query_loc` of each node in the configuration"
	hintLimits  = "`limits` in the configuration"
	hintMetrics = "`http_loc` in the configuration: /metrics"
	hintRecords = "static records: `eider record add`"
)

func withSupported(silent string, more plan.OptionTable) plan.OptionTable {
	for _, w := range strings.Fields(silent) {
		more[w] = plan.Supported
	}
	return more
}

// zoneOptions are the options of zones and templates.
var zoneOptions = withSupported("id domain template storage file master notify acl dnssec-signing dnssec-policy serial-policy serial-modulo zonemd-generate zonefile-sync zonefile-load zonefile-skip default-ttl catalog-role catalog-template catalog-zone catalog-group "+
	"provide-ixfr adjust-threads journal-content notify-delay update-delay comment module global-module ixfr-benevolent ixfr-by-one ixfr-from-axfr master-pin-tolerance zone-db-input zone-db-output include-from reverse-generate "+
	"kasp-db kasp-db-max-size max-kasp-db-size journal-db journal-db-mode journal-db-max-size max-journal-db-size timer-db timer-db-max-size max-timer-db-size max-journal-usage max-journal-depth max-zone-size request-edns-option disable-any", plan.OptionTable{ // the last line has names from before Knot 3.0
	"journal-max-usage": plan.Unrestrictive(hintJournal), "journal-max-depth": plan.Unrestrictive(hintJournal), "semantic-checks": plan.Unrestrictive("`eider zone check FILE`"), "zone-max-size": plan.Unrestrictive("`limits.pull_memory` in the configuration"),
	"refresh-min-interval": plan.Unrestrictive(hintTimers), "refresh-max-interval": plan.Unrestrictive(hintTimers), "retry-min-interval": plan.Unrestrictive(hintTimers), "retry-max-interval": plan.Unrestrictive(hintTimers), "expire-min-interval": plan.Unrestrictive(hintTimers), "expire-max-interval": plan.Unrestrictive(hintTimers),
	"min-refresh-interval": plan.Unrestrictive(hintTimers), "max-refresh-interval": plan.Unrestrictive(hintTimers), "dnssec-validation": plan.Unrestrictive(""), "external-validation": plan.Unrestrictive(""), "ds-push": plan.Unrestrictive("`eider dnssec ds ZONE`, for the registrar"),
	"zonemd-verify": plan.Unrestrictive("digests are always verified when a zone is loaded or transferred"), "ddns-master": plan.Unrestrictive("send updates to the primary; secondary zones refuse them"),
})

// moduleOptions are the modules, without the prefix mod- and the ID.
var moduleOptions = withSupported("alias queryacl onlinesign synthrecord geoip dnsproxy authsignal whoami online-sign", plan.OptionTable{
	"dnserr": plan.Unrestrictive(""), plan.UnknownOption: plan.Restrictive(plan.AllOperations, "`--ignore` with the name of the module, if it restricts no access"),

	"rrl": plan.Unrestrictive("`limits.rrl` in the configuration"), "cookies": plan.Unrestrictive("cookies are always answered"), "dnstap": plan.Unrestrictive("`dnstap` of the node in the configuration"),
	"stats": plan.Unrestrictive(hintMetrics), "probe": plan.Unrestrictive("`dnstap` of the node in the configuration"), "noudp": plan.Unrestrictive("`limits.rrl` in the configuration, against spoofed queries"),
})

// sectionOptions are the sections. Those of modules are checked where zones refer to them.
var sectionOptions = withSupported("server zone template acl key remote remotes include database xdp module policy keystore submission dnskey-sync external comment", plan.OptionTable{
	"control": plan.Unrestrictive("the `eider` command, through the admin socket"), "log": plan.Unrestrictive("`--log-level` and `--log-format` of `eider node`"), "statistics": plan.Unrestrictive(hintMetrics),
})

// serverOptions are the options of the server section.
var serverOptions = withSupported("automatic-acl comment version rundir user pidfile udp-workers tcp-workers background-workers async-start tcp-idle-timeout tcp-io-timeout tcp-remote-io-timeout tcp-reuseport tcp-fastopen quic-max-clients quic-outbuf-max-size quic-idle-close-timeout "+
	"tls-io-timeout remote-pool-limit remote-pool-timeout remote-retry-delay socket-affinity edns-client-subnet answer-rotation dbus-event dbus-init-delay ca-file tls-ca workers max-conn-idle max-conn-handshake max-conn-reply max-tcp-clients tcp-handshake-timeout tcp-reply-timeout "+
	"max-udp-payload max-ipv4-udp-payload max-ipv6-udp-payload rate-limit rate-limit-slip rate-limit-table-size rate-limit-whitelist", plan.OptionTable{
	"listen": plan.Unrestrictive(hintListen), "listen-xdp": plan.Unrestrictive("`query_xdp` of each node in the configuration"), "listen-quic": plan.Unrestrictive("`query_quic_loc` of each node in the configuration"), "listen-tls": plan.Unrestrictive("`query_tls_loc` of each node in the configuration"),
	"cert-file": plan.Unrestrictive("`query_cert_file` of each node in the configuration"), "key-file": plan.Unrestrictive("`query_key_file` of each node in the configuration"), "tcp-max-clients": plan.Unrestrictive(hintLimits),
	"udp-max-payload": plan.Unrestrictive(hintLimits), "udp-max-payload-ipv4": plan.Unrestrictive(hintLimits), "udp-max-payload-ipv6": plan.Unrestrictive(hintLimits), "proxy-allowlist": plan.Unrestrictive("`proxy_from` in the configuration"), "identity": plan.Unrestrictive(""), "nsid": plan.Unrestrictive(""),
})

// checkGlobalOptions checks the sections and server options, and sets r.closed.
func (r *reader) checkGlobalOptions() {
	for _, kind := range slices.Sorted(maps.Keys(r.items)) {
		if !strings.HasPrefix(kind, "mod-") {
			r.closed |= r.plan.CheckOption(r.items[kind][0].at, sectionOptions, kind, "the configuration")
		}
	}
	for _, it := range r.items["server"] {
		for _, l := range it.lines {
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

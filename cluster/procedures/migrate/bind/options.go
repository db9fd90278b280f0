package bind

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// This file classifies the statements of named.conf for [plan.Plan.CheckOption]. A statement that is
// not supported gets a remark with a *hint*, which names its closest equivalent in Eider. If the
// statement restricts access, the affected operations are also denied to all clients.

// Several statements share these hints.
const (
	hintResolver = "a separate resolver, such as Unbound or BIND"
	hintHTTPS    = "`query_https_loc` of each node in the configuration"
	hintAccess   = "`eider acl add --zone ZONE --prefix PREFIX --allow query` for the clients to allow"
	hintLoad     = "`eider zone load ZONE=FILE`"
)

// supportedNames are the statements that the reader converts or that need no conversion.
const supportedNames = `options directory recursion type file zone view include key acl server primaries masters
	remote-servers tls template allow-query allow-transfer allow-update update-policy allow-notify also-notify notify
	blackhole match-clients in-view masterfile-format masterfile-style journal serial-update-method catalog-zones
	allow-new-zones new-zones-directory dnssec-policy auto-dnssec inline-signing key-directory empty-zones-enable
	disable-empty-zone empty-server empty-contact minimal-responses minimal-any auth-nxdomain answer-cookie
	cookie-algorithm cookie-secret send-cookie nocookie-udp-size require-server-cookie keep-response-order
	message-compression no-case-compress glue-cache transfer-format transfer-message-size provide-ixfr request-ixfr
	request-expire request-nsid try-tcp-refresh notify-delay notify-defer reuseport
	root-key-sentinel match-mapped-addresses automatic-interface-scan geoip-directory suppress-initial-notify
	zero-no-soa-ttl zero-no-soa-ttl-cache nsec3-test-zone random-device dscp tkey-domain tkey-dhkey has-old-clients
	fake-iquery multiple-cnames rfc2308-type1 treat-cr-as-space host-statistics use-id-pool use-ixfr maintain-ixfr-base
	deallocate-on-exit serial-queries topology request-sit nosit-udp-size sit-secret acache-enable
	acache-cleaning-interval max-acache-size cleaning-interval statistics-interval dnssec-enable provide-zoneversion
	request-zoneversion request-ixfr-max-diffs tkey-gssapi-credential tkey-gssapi-keytab`

// unrestrictiveNames are unsupported statements that do not restrict access, grouped by their hint.
var unrestrictiveNames = map[string]string{
	hintResolver: `allow-recursion allow-recursion-on allow-query-cache allow-query-cache-on attach-cache forward
		forwarders dual-stack-servers dnssec-validation dnssec-accept-expired dnssec-must-be-secure dnssec-lookaside
		disable-algorithms disable-ds-digests trust-anchors trusted-keys managed-keys validate-except
		trust-anchor-telemetry nta-lifetime nta-recheck managed-keys-directory bindkeys-file max-cache-size
		max-cache-ttl max-ncache-ttl min-cache-ttl min-ncache-ttl max-stale-ttl lame-ttl servfail-ttl prefetch
		qname-minimization synth-from-dnssec recursive-clients clients-per-query max-clients-per-query max-query-count
		max-query-restarts max-recursion-depth max-recursion-queries max-validations-per-fetch
		max-validation-failures-per-fetch max-delegation-servers resolver-query-timeout resolver-retry-interval
		resolver-nonbackoff-tries stale-answer-enable stale-answer-ttl stale-answer-client-timeout stale-cache-enable
		stale-refresh-time fetches-per-server fetches-per-zone fetch-quota-params deny-answer-addresses
		deny-answer-aliases delegation-only root-delegation-only nxdomain-redirect max-rsa-exponent-size dns64
		dns64-contact dns64-server resolver-use-dns64 min-delegation-ttl max-delegation-ttl ipv4only-enable
		ipv4only-server ipv4only-contact preferred-glue additional-from-auth additional-from-cache allow-v6-synthesis
		server-addresses server-names dnsrps-enable dnsrps-options dnsrps-library`,
	plan.HintSigning: `sig-validity-interval dnskey-sig-validity dnssec-update-mode dnssec-dnskey-kskonly
		dnssec-loadkeys-interval dnssec-secure-to-insecure update-check-ksk sig-signing-nodes sig-signing-signatures
		sig-signing-type parental-agents parental-source parental-source-v6 checkds key-store`,
	plan.HintListen: `listen-on listen-on-v6 port interface-interval tls-port https-port http-port allow-proxy allow-proxy-on`,
	plan.HintFiles: `pid-file session-keyfile session-keyname session-keyalg lock-file dump-file secroots-file
		recursing-file cache-file lmdb-mapsize flush-zones-on-shutdown named-xfer ixfr-tmp-file ixfr-base initial-file`,
	plan.SetLimits: `tcp-clients transfers-out transfers-in transfers-per-ns max-udp-size edns-udp-size
		tcp-listen-queue serial-query-rate notify-rate startup-notify-rate update-quota tcp-idle-timeout
		tcp-keepalive-timeout tcp-advertised-timeout tcp-initial-timeout tcp-primaries-timeout tcp-reuse-timeout
		tcp-receive-buffer tcp-send-buffer udp-receive-buffer udp-send-buffer response-padding max-transfer-idle-in
		max-transfer-idle-out max-transfer-time-in max-transfer-time-out min-transfer-rate-in http-listener-clients
		http-streams-per-connection sig0checks-quota sig0checks-quota-exempt sig0key-checks-limit
		sig0message-checks-limit coresize datasize files stacksize reserved-sockets rate-limit`,
	plan.HintTimers: `min-refresh-time max-refresh-time min-retry-time max-retry-time dialup heartbeat-interval`,
	plan.SourceAddrs: `transfer-source transfer-source-v6 alt-transfer-source alt-transfer-source-v6 use-alt-transfer-source ` +
		`notify-source notify-source-v6`,
	plan.HintSource: `query-source query-source-v6 avoid-v4-udp-ports avoid-v6-udp-ports ` +
		`use-v4-udp-ports use-v6-udp-ports use-queryport-pool queryport-pool-ports queryport-pool-updateinterval v6-bias`,
	plan.HintJournal: `max-journal-size max-ixfr-ratio max-ixfr-log-size`,
	plan.HintChecks: `check-names check-mx check-integrity check-sibling check-srv-cname check-mx-cname check-wildcard ` +
		`check-dup-records check-spf check-svcb max-zone-ttl max-records max-records-per-type max-types-per-name`,
	plan.HintMetrics: `statistics-file memstatistics memstatistics-file zone-statistics`,
	plan.HintDnstap: `querylog responselog dnstap dnstap-output dnstap-identity dnstap-version ` +
		`fstrm-set-buffer-hint fstrm-set-flush-timeout fstrm-set-input-queue-size fstrm-set-output-notify-threshold ` +
		`fstrm-set-output-queue-model fstrm-set-output-queue-size fstrm-set-reopen-interval`,
	hintLoad:   `database`,
	plan.Order: `rrset-order sortlist`,

	"":                            "send-report-channel log-report-channel version hostname server-id",
	"primaries are tried in turn": "multi-master",
	"`eider zone replace ZONE FILE`, which applies the difference": "ixfr-from-differences",
	"`eider zone set ZONE notify=ADDR`":                            "notify-to-soa notify-cfg",
	plan.HintForwarding:                                            "allow-update-forwarding",
}

const hintFilter = "a view without the filtered addresses"

// blockOptions are the statements in options, view and zone blocks. Some of them count only with
// certain values ([reader.hasEffect]).
var blockOptions = plan.NewOptionTable(supportedNames, unrestrictiveNames, plan.OptionTable{
	"allow-query-on":       plan.Restrictive(access.Query|access.Update, hintAccess+"; `query_loc` sets the listen addresses"),
	"match-destinations":   plan.Restrictive(plan.AllOperations, hintAccess+"; `query_loc` sets the listen addresses"),
	"match-recursive-only": plan.Restrictive(plan.AllOperations, hintAccess),
	"response-policy":      plan.Restrictive(access.Query, hintAccess),
	"plugin":               plan.Restrictive(access.Query, hintAccess),
	"filter-aaaa-on-v4":    plan.Unrestrictive(hintFilter),
	"filter-aaaa-on-v6":    plan.Unrestrictive(hintFilter),
	"filter-aaaa":          plan.Supported,
	"dlz":                  plan.ZoneSource,
	"dyndb":                plan.ZoneSource,
})

// topLevelOptions are the top-level statements that the reader does not convert.
var topLevelOptions = plan.NewOptionTable("options view include dnssec-policy", map[string]string{
	plan.HintLogs:    "logging",
	plan.HintControl: "controls",
	plan.HintMetrics: "statistics-channels",
	hintHTTPS:        "http",
	plan.HintSigning: "parental-agents key-store",
	hintResolver:     "trusted-keys managed-keys trust-anchors",
}, plan.OptionTable{"plugin": blockOptions["plugin"], "dlz": blockOptions["dlz"], "dyndb": blockOptions["dyndb"]})

// checkOptions adds remarks about the unsupported statements in a block, and returns the operations
// that must be denied to all clients because of them. where names the block in the remarks.
func (r *reader) checkOptions(block []statement, where string) (closed access.Operation) {
	if r.ZonesOnly {
		return 0
	}
	for i := range block {
		s := &block[i]
		if !r.hasEffect(s) {
			continue
		}
		closed |= r.plan.CheckOption(s.at, blockOptions, s.name(), where)
	}
	return closed
}

// hasEffect reports whether s must be looked up in [blockOptions]. That is not necessary if its value
// disables the feature or restricts nothing. For the option recursion and for some plugins,
// hasEffect adds the remark itself, and returns false.
func (r *reader) hasEffect(s *statement) bool {
	off := !isYes(s.text(1))
	switch s.name() {
	case "allow-query-on", "match-destinations":
		return !r.isAny(s)
	case "match-recursive-only", "filter-aaaa-on-v4", "filter-aaaa-on-v6":
		return !off
	case "plugin":
		return !r.skipUnrestrictivePlugin(s)
	case "response-policy": // by default, it only affects recursive queries
		return isNo(argumentOf(s.words, "recursive-only")) ||
			slices.ContainsFunc(s.block(), func(zone statement) bool { return isNo(argumentOf(zone.words, "recursive-only")) })
	case "recursion":
		if !off {
			r.plan.Difference(s.at, hintResolver, "`recursion` is ignored: Eider is authoritative only")
		}
		return false
	case "forward", "forwarders", "allow-recursion", "allow-query-cache", "dnssec-validation":
		return !strings.EqualFold(s.text(1), "no") && !r.isNone(s)
	}
	return true
}

// skipUnrestrictivePlugin reports whether s loads a plugin that changes responses, but does not
// restrict access. If so, it adds a remark.
func (r *reader) skipUnrestrictivePlugin(s *statement) bool {
	if s.name() != "plugin" {
		return false
	}

	switch name := strings.TrimSuffix(path.Base(s.text(2)), ".so"); name {
	case "filter-aaaa", "filter-a":
		r.plan.Difference(s.at, hintFilter, "the plugin %s is ignored: all clients get both A and AAAA records", name)
	case "synthrecord":
		r.plan.NotImported(s.at, "static records: `eider record add`", "the records that the plugin %s synthesizes from addresses", name)
	default:
		return false
	}
	return true
}

func isYes(text string) bool {
	switch strings.ToLower(text) {
	case "yes", "true", "1":
		return true
	}
	return false
}

func isNo(text string) bool {
	return slices.Contains([]string{"no", "false", "0"}, strings.ToLower(text))
}

// isAny reports whether the list in s has only the element `any`.
func (r *reader) isAny(s *statement) bool { return isOnly(s.block(), "any") }

// isNone reports whether the list in s is empty, or has only the element `none`.
func (r *reader) isNone(s *statement) bool {
	return (s.hasBlock() && len(s.block()) == 0) || isOnly(s.block(), "none")
}

func isOnly(block []statement, word string) bool {
	return len(block) == 1 && len(block[0].words) == 1 && strings.EqualFold(block[0].text(0), word)
}

// reportSource adds a remark if name is an option that sets the source address of NOTIFY messages or
// transfers. section is the server statement or the server list that has the option.
func (r *reader) reportSource(at plan.Location, name, section string) {
	switch name {
	case "source", "source-v6", "transfer-source", "transfer-source-v6", "notify-source", "notify-source-v6":
		remark := plan.Remark{At: at, Code: "difference", What: "`" + name + "` in " + section + " is ignored", Instead: plan.SourceAddrs}
		if !slices.Contains(r.plan.Remarks, remark) { // many zones may share a list
			r.plan.Remarks = append(r.plan.Remarks, remark)
		}
	}
}

// addListeners records the addresses for unencrypted DNS in all listen-on statements. The default
// is all addresses.
func (r *reader) addListeners(all []statement) {
	port := ""
	hasListenOn := false
	var addrs [][2]string
	for i := range all {
		if all[i].name() != "options" {
			continue
		}
		for _, s := range all[i].block() {
			switch s.name() {
			case "port":
				port = s.text(1)
			case "listen-on", "listen-on-v6":
				hasListenOn = hasListenOn || s.name() == "listen-on"
				ownPort := ""
				plain := true
				for k := 1; k < len(s.words) && !s.words[k].braces; k++ {
					switch strings.ToLower(s.text(k)) {
					case "port":
						ownPort = s.text(k + 1)
					case "tls", "http", "proxy":
						plain = false
					}
				}
				for _, element := range s.block() {
					host := element.text(0)
					if host == "none" || !plain {
						continue
					}
					if host == "any" || host == "localhost" || host == "localnets" {
						host = map[string]string{"listen-on": "0.0.0.0", "listen-on-v6": "::"}[s.name()]
					}
					addrs = append(addrs, [2]string{host, ownPort})
				}
			}
		}
	}
	if !hasListenOn {
		r.plan.AddListener("", port)
	}
	for _, a := range addrs {
		r.plan.AddListener(a[0], cmp.Or(a[1], port))
	}
}

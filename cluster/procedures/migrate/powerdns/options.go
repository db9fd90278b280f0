package powerdns

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// Closest equivalents that several settings share.
const (
	hintCatalog = "a catalog consumer: `eider zone create CATALOG primaries=ADDR catalog=consumer`"
	hintNotify  = "`eider acl add --zone ZONE --prefix PREFIX --allow notify`; the primaries of a zone may always send NOTIFY"
	hintAPI     = "`http_loc` and tokens: docs/http-api.md"
)

// scriptOptions are the settings that restrict access with a script.
var scriptOptions = plan.OptionTable{
	"lua-prequery-script": plan.Restrictive(access.Query,
		"`eider acl add --zone ZONE --prefix PREFIX --allow query` for the clients that the script allows"),
	"lua-dnsupdate-policy-script": plan.Restrictive(access.Update,
		plan.HintUpdates+" for the updates that the script allows"),
}

// configOptions are the settings of pdns.conf.
var configOptions = plan.NewOptionTable(convertedSettings+" "+internalSettings, map[string]string{
	plan.HintListen:     "local-address local-port local-ipv6",
	plan.Order:          "no-shuffle",
	hintNotify:          "allow-notify-from trusted-notification-proxy",
	hintCatalog:         "autosecondary",
	plan.HintForwarding: "forward-dnsupdate",
	plan.HintSigning:    "default-ksk-algorithm default-zsk-algorithm",
	plan.SetLimits:      "max-tcp-connections udp-truncation-threshold",
	plan.HintMetrics:    "carbon-server webserver",
	hintAPI:             "api",
	plan.SourceAddrs:    "query-local-address query-local-address6",
	plan.SetProxy:       "proxy-protocol-from",
	plan.HintDnstap:     "protobuf-servers",
	"`eider config set resolvers=ADDRESSES`, to resolve `ALIAS` targets": "resolver",
	"":                                     "tcp-fast-open version-string server-id edns-subnet-processing",
	"`eider zone set ZONE notify=ADDR`":    "forward-notify",
	"names may always contain any byte":    "8bit-dns",
	"TSIG keys":                            "enable-gss-tsig",
	"`eider zone set ZONE member=CATALOG`": "default-catalog-zone",
}, scriptOptions)

// convertedSettings are the settings that the reader converts or that need no conversion.
const convertedSettings = `allow-axfr-ips allow-dnsupdate-from also-notify bind-config bind-dnssec-db bind-hybrid chroot
	default-soa-content default-soa-edit default-soa-edit-signed default-ttl disable-axfr dnsupdate
	dnsupdate-require-tsig ignore-unknown-settings include-dir launch lua-axfr-script only-notify primary secondary
	secondary-do-renotify send-signed-notify allow-unsigned-notify allow-unsigned-autoprimary allow-unsigned-supermaster
	enable-lua-records expand-alias outgoing-axfr-expand-alias resolve-across-zones views`

// internalSettings configure the files, caches, threads, logging and other internals of PowerDNS.
const internalSettings = `any-to-tcp api-key axfr-fetch-timeout axfr-lower-serial bind-autoprimaries
	bind-autoprimary-config bind-autoprimary-destdir bind-check-interval bind-dnssec-db-journal-mode
	bind-ignore-broken-records bind-supermaster-config bind-supermaster-destdir bind-supermasters cache-ttl
	carbon-instance carbon-interval carbon-namespace carbon-ourname config-dir config-name consistent-backends
	control-console daemon default-api-rectify default-ksk-algorithms default-ksk-size default-publish-cdnskey
	default-publish-cds default-soa-mail default-soa-name default-zsk-algorithms default-zsk-size delay-notifications
	direct-dnskey direct-dnskey-signature disable-axfr-rectify disable-syslog disable-tcp distributor-threads
	dname-processing dnsproxy-udp-port-range dnssec-key-cache-ttl do-ipv6-additional-processing
	domain-metadata-cache-ttl edns-cookie-secret entropy-source guardian load-modules local-address-nonexist-fail
	local-ipv6-nonexist-fail log-dns-details log-dns-queries log-timestamp logging-facility loglevel loglevel-show
	lua-consistent-hashes-cleanup-interval lua-consistent-hashes-expire-delay lua-global-include-dir
	lua-health-checks-expire-delay lua-health-checks-interval lua-records-exec-limit lua-records-insert-whitespace
	max-cache-entries max-ent-entries max-generate-steps max-include-depth max-nsec3-iterations max-packet-cache-entries
	max-queue-length max-signature-cache-entries max-tcp-connection-duration max-tcp-connections-per-client
	max-tcp-transactions-per-conn module-dir negquery-cache-ttl no-config non-local-bind
	out-of-zone-additional-processing overload-queue-length prevent-self-notification proxy-protocol-maximum-size
	query-cache-ttl query-logging queue-limit receiver-threads
	recursive-cache-ttl retrieval-threads reuseport rng secondary-check-signature-freshness security-poll-suffix setgid
	setuid signing-threads socket-dir soa-expire-default soa-minimum-ttl soa-refresh-default soa-retry-default
	svc-autohints tcp-control-address tcp-control-port tcp-control-range tcp-control-secret tcp-idle-timeout
	traceback-handler upgrade-unknown-types webserver-address webserver-allow-from webserver-connection-timeout
	webserver-hash-plaintext-credentials webserver-loglevel webserver-max-bodysize webserver-password
	enable-lua-record-updates gss-max-contexts logging-structured soa-edit-spread webserver-cross-origin-request-header
	default-soa-edit-api max-pointers-per-name max-pointers-per-packet-byte max-pointers-to-pointers
	member-catalog-group naptr-additional-processing rrsig-expiry-extend webserver-max-concurrent-connections
	webserver-port webserver-print-arguments workaround-11804 write-pid xfr-cycle-interval xfr-max-received-mbytes
	zone-cache-refresh-interval zone-metadata-cache-ttl`

// metadataOptions are the kinds of zone metadata.
var metadataOptions = plan.NewOptionTable(`ALSO-NOTIFY ALLOW-AXFR-FROM TSIG-ALLOW-AXFR AXFR-MASTER-TSIG
	ALLOW-DNSUPDATE-FROM TSIG-ALLOW-DNSUPDATE SOA-EDIT-API SOA-EDIT-DNSUPDATE SOA-EDIT PRESIGNED API-RECTIFY
	NOTIFY-DNSUPDATE IXFR NSEC3PARAM NSEC3NARROW RFC1123-CONFORMANCE ENABLE-LUA-RECORDS LUA-AXFR-SCRIPT`, map[string]string{
	plan.SourceAddrs:                               "AXFR-SOURCE",
	"send updates to the primary":                  "FORWARD-DNSUPDATE",
	"the targets in `notify=` are always notified": "SLAVE-RENOTIFY",
	"TSIG keys": "GSS-ACCEPTOR-PRINCIPAL",
	"":          "SIGNALING-ZONE",
	"signed zones always publish CDS and CDNSKEY": "PUBLISH-CDS PUBLISH-CDNSKEY",
}, plan.OptionTable{
	"GSS-ALLOW-AXFR-PRINCIPAL": plan.Restrictive(0, "a TSIG key"),
})

// checkSettings checks the settings from pdns.conf or from the API, and sets r.closed. The API also
// reports defaults, so only its restrictive and unknown settings cause remarks.
func (r *reader) checkSettings(fromAPI bool) {
	ignored := r.list("ignore-unknown-settings")
	for _, name := range slices.Sorted(maps.Keys(r.settings)) {
		_, known := configOptions[name]
		_, closes := scriptOptions[name]
		isOff := !r.isOn(name) && name != "no-shuffle" // neither of its values selects the order of Eider
		switch {
		case r.settings[name].fromAPI != fromAPI, (known || fromAPI) && isOff, fromAPI && known && !closes:
		// No remark: the setting is from the other source, is off, or is from the API and restricts nothing.
		case !known && (slices.Contains(ignored, name) || isBackendSetting(name)):
			// No remark: pdns.conf says to ignore the setting, or it belongs to a backend.
		default:
			r.closed |= r.plan.CheckOption(r.settings[name].at, configOptions, name, "pdns.conf")
		}
	}
}

// isBackendSetting reports whether a setting configures a backend.
func isBackendSetting(name string) bool {
	kind, _, _ := strings.Cut(name, "-")
	return slices.Contains([]string{
		"geoip", "gmysql", "godbc", "gpgsql", "gsqlite3", "ldap", "lmdb", "lua2", "pipe", "random", "remote", "tinydns",
	}, kind)
}

func (r *reader) checkMetadata(d *domain) (closed access.Operation) {
	for _, kind := range slices.Sorted(maps.Keys(d.meta)) {
		if !strings.HasPrefix(kind, "X-") { // custom metadata
			closed |= r.plan.CheckOption(d.at, metadataOptions, kind, "zone metadata")
		}
	}
	return closed
}

// addListeners records the addresses in `local-address`. The default is all addresses.
func (r *reader) addListeners() {
	port := r.settings["local-port"].value
	hosts := r.list("local-address")
	if len(hosts) == 0 {
		r.plan.AddListener("", port)
	}
	for _, h := range hosts {
		if at, err := netip.ParseAddrPort(h); err == nil {
			r.plan.AddListener(at.Addr().String(), strconv.Itoa(int(at.Port())))
			continue
		}
		r.plan.AddListener(h, port)
	}
}

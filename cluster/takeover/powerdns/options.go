package powerdns

import (
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/nameserver/access"
)

// Closest equivalents that several settings share.
const (
	hintListen  = "`query_loc` of each node in the configuration"
	hintLimits  = "`limits` in the configuration"
	hintSigning = "`eider zone set ZONE dnssec=...`"
	hintMetrics = "`http_loc` in the configuration: /metrics"
	hintCatalog = "a catalog consumer: `eider zone create CATALOG primaries=ADDR catalog=consumer`"
	hintNotify  = "`eider acl add --allow notify`; the primaries of a zone may always send NOTIFY"
	hintAPI     = "`http_loc` and tokens: docs/http-api.md"
)

// scriptOptions are the settings that restrict access with a script.
var scriptOptions = plan.OptionTable{
	"lua-prequery-script":         plan.Restrictive(access.Query, "`eider acl add --allow query` for the clients that the script allows"),
	"lua-dnsupdate-policy-script": plan.Restrictive(access.Update, "`eider acl add --owner OWNER --type TYPE --allow update` for the updates that the script allows"),
}

// configOptions are the settings of pdns.conf.
var configOptions = merged(
	plan.OptionTable{
		"local-address": plan.Unrestrictive(hintListen), "local-port": plan.Unrestrictive(hintListen), "local-ipv6": plan.Unrestrictive(hintListen), "allow-notify-from": plan.Unrestrictive(hintNotify), "allow-unsigned-notify": plan.Supported,
		"autosecondary": plan.Unrestrictive(hintCatalog), "allow-unsigned-autoprimary": plan.Supported, "allow-unsigned-supermaster": plan.Supported, "forward-dnsupdate": plan.Unrestrictive("send updates to the primary; secondary zones refuse them"),
		"enable-lua-records": plan.Supported, "expand-alias": plan.Supported, "resolver": plan.Unrestrictive("`resolvers` in the configuration, to resolve `ALIAS` targets"), "default-ksk-algorithm": plan.Unrestrictive(hintSigning), "default-zsk-algorithm": plan.Unrestrictive(hintSigning),
		"max-tcp-connections": plan.Unrestrictive(hintLimits), "udp-truncation-threshold": plan.Unrestrictive(hintLimits), "tcp-fast-open": plan.Unrestrictive(""), "carbon-server": plan.Unrestrictive(hintMetrics), "webserver": plan.Unrestrictive(hintMetrics), "api": plan.Unrestrictive(hintAPI),
		"trusted-notification-proxy": plan.Unrestrictive(hintNotify), "forward-notify": plan.Unrestrictive("`eider zone set ZONE notify=ADDR`"), "version-string": plan.Unrestrictive(""), "server-id": plan.Unrestrictive(""), "8bit-dns": plan.Unrestrictive("names may always contain any byte"),
		"proxy-protocol-from": plan.Unrestrictive("`proxy_from` in the configuration"), "outgoing-axfr-expand-alias": plan.Supported, "edns-subnet-processing": plan.Unrestrictive(""), "enable-gss-tsig": plan.Unrestrictive("TSIG keys"), "resolve-across-zones": plan.Supported,
		"protobuf-servers": plan.Unrestrictive("`dnstap` of the node in the configuration"), "default-catalog-zone": plan.Unrestrictive("`eider zone set ZONE member=CATALOG`"), "views": plan.Supported,
	},
	scriptOptions,
	// converted by the reader
	supported("allow-axfr-ips allow-dnsupdate-from also-notify bind-config bind-dnssec-db bind-hybrid chroot default-soa-content default-soa-edit default-soa-edit-signed default-ttl disable-axfr dnsupdate dnsupdate-require-tsig "+
		"ignore-unknown-settings include-dir launch lua-axfr-script only-notify primary secondary secondary-do-renotify send-signed-notify"),
	// files, caches, threads, logging and other internals of PowerDNS
	supported("any-to-tcp api-key axfr-fetch-timeout axfr-lower-serial bind-autoprimaries bind-autoprimary-config bind-autoprimary-destdir bind-check-interval bind-dnssec-db-journal-mode bind-ignore-broken-records bind-supermaster-config bind-supermaster-destdir bind-supermasters "+
		"cache-ttl carbon-instance carbon-interval carbon-namespace carbon-ourname config-dir config-name consistent-backends control-console daemon default-api-rectify default-ksk-algorithms default-ksk-size default-publish-cdnskey default-publish-cds default-soa-mail default-soa-name default-zsk-algorithms default-zsk-size "+
		"delay-notifications direct-dnskey direct-dnskey-signature disable-axfr-rectify disable-syslog disable-tcp distributor-threads dname-processing dnsproxy-udp-port-range dnssec-key-cache-ttl do-ipv6-additional-processing domain-metadata-cache-ttl edns-cookie-secret entropy-source guardian load-modules "+
		"local-address-nonexist-fail local-ipv6-nonexist-fail log-dns-details log-dns-queries log-timestamp logging-facility loglevel loglevel-show lua-consistent-hashes-cleanup-interval lua-consistent-hashes-expire-delay lua-global-include-dir lua-health-checks-expire-delay lua-health-checks-interval lua-records-exec-limit lua-records-insert-whitespace "+
		"max-cache-entries max-ent-entries max-generate-steps max-include-depth max-nsec3-iterations max-packet-cache-entries max-queue-length max-signature-cache-entries max-tcp-connection-duration max-tcp-connections-per-client max-tcp-transactions-per-conn module-dir negquery-cache-ttl no-config no-shuffle non-local-bind "+
		"out-of-zone-additional-processing overload-queue-length prevent-self-notification proxy-protocol-maximum-size query-cache-ttl query-local-address query-local-address6 query-logging queue-limit receiver-threads recursive-cache-ttl retrieval-threads reuseport rng secondary-check-signature-freshness security-poll-suffix setgid setuid signing-threads socket-dir "+
		"soa-expire-default soa-minimum-ttl soa-refresh-default soa-retry-default svc-autohints tcp-control-address tcp-control-port tcp-control-range tcp-control-secret tcp-idle-timeout traceback-handler upgrade-unknown-types webserver-address webserver-allow-from webserver-connection-timeout webserver-hash-plaintext-credentials webserver-loglevel webserver-max-bodysize webserver-password "+
		"enable-lua-record-updates gss-max-contexts logging-structured soa-edit-spread webserver-cross-origin-request-header default-soa-edit-api max-pointers-per-name max-pointers-per-packet-byte max-pointers-to-pointers member-catalog-group naptr-additional-processing rrsig-expiry-extend webserver-max-concurrent-connections "+
		"webserver-port webserver-print-arguments workaround-11804 write-pid xfr-cycle-interval xfr-max-received-mbytes zone-cache-refresh-interval zone-metadata-cache-ttl"),
)

// metadataOptions are the kinds of zone metadata.
var metadataOptions = merged(
	plan.OptionTable{
		"FORWARD-DNSUPDATE": plan.Unrestrictive("send updates to the primary"), "SLAVE-RENOTIFY": plan.Unrestrictive("the targets in `notify=` are always notified"), "AXFR-SOURCE": plan.Unrestrictive("the operating system selects the source address"),
		"GSS-ACCEPTOR-PRINCIPAL": plan.Unrestrictive("TSIG keys"), "GSS-ALLOW-AXFR-PRINCIPAL": plan.Restrictive(0, "a TSIG key"), "SIGNALING-ZONE": plan.Unrestrictive(""), "RFC1123-CONFORMANCE": plan.Supported,
		"PUBLISH-CDS": plan.Unrestrictive("signed zones always publish CDS and CDNSKEY"), "PUBLISH-CDNSKEY": plan.Unrestrictive("signed zones always publish CDS and CDNSKEY"),
		"ENABLE-LUA-RECORDS": plan.Supported, "LUA-AXFR-SCRIPT": plan.Supported,
	},
	supported("ALSO-NOTIFY ALLOW-AXFR-FROM TSIG-ALLOW-AXFR AXFR-MASTER-TSIG ALLOW-DNSUPDATE-FROM TSIG-ALLOW-DNSUPDATE SOA-EDIT-API SOA-EDIT-DNSUPDATE SOA-EDIT PRESIGNED API-RECTIFY NOTIFY-DNSUPDATE IXFR NSEC3PARAM NSEC3NARROW"),
)

func supported(names string) plan.OptionTable {
	w := plan.OptionTable{}
	for _, name := range strings.Fields(names) {
		w[name] = plan.Supported
	}
	return w
}

func merged(all ...plan.OptionTable) plan.OptionTable {
	w := plan.OptionTable{}
	for _, part := range all {
		maps.Copy(w, part)
	}
	return w
}

// checkSettings checks the settings from pdns.conf or from the API, and sets r.closed. The API also
// reports defaults, so only its restrictive and unknown settings cause remarks.
func (r *reader) checkSettings(fromAPI bool) {
	ignored := r.list("ignore-unknown-settings")
	for _, name := range slices.Sorted(maps.Keys(r.settings)) {
		_, known := configOptions[name]
		_, closes := scriptOptions[name]
		switch {
		case r.settings[name].fromAPI != fromAPI, (known || fromAPI) && !r.isOn(name), fromAPI && known && !closes:
		case !known && (slices.Contains(ignored, name) || isBackendSetting(name)):
		default:
			r.closed |= r.plan.CheckOption(r.settings[name].at, configOptions, name, "pdns.conf")
		}
	}
}

// isBackendSetting reports whether a setting configures a backend.
func isBackendSetting(name string) bool {
	kind, _, _ := strings.Cut(name, "-")
	return slices.Contains([]string{"geoip", "gmysql", "godbc", "gpgsql", "gsqlite3", "ldap", "lmdb", "lua2", "pipe", "random", "remote", "tinydns"}, kind)
}

func (r *reader) checkMetadata(d *domain) (closed access.Operation) {
	for _, kind := range slices.Sorted(maps.Keys(d.meta)) {
		if !strings.HasPrefix(kind, "X-") { // custom metadata
			closed |= r.plan.CheckOption(d.at, metadataOptions, kind, "zone metadata")
		}
	}
	return closed
}

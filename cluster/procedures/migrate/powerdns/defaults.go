package powerdns

import (
	"strconv"
	"strings"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
)

// unsetSOA is the value of default-soa-content that the API reports if pdns.conf has none.
const unsetSOA = "a.misconfigured.dns.server.invalid hostmaster.@ 0 10800 3600 604800 3600"

// addDefaults adds the settings to the plan that PowerDNS applies to future zones.
func (r *reader) addDefaults() {
	r.plan.DefaultSOA = r.defaultSOA()

	at := r.settings["also-notify"].at
	var targets []string
	for _, text := range r.list("also-notify") {
		addr, ok := formatAddress(text)
		if _, err := notify.Parse(addr); !ok || err != nil {
			r.plan.NotImported(at, "", "`also-notify` for new zones: invalid NOTIFY target %q", text)
			continue
		}
		targets = append(targets, addr)
	}
	r.plan.DefaultNotify = r.notifySetting(at, targets)
}

// defaultSOA converts default-soa-content, in which names are absolute and @ is the name of the zone.
func (r *reader) defaultSOA() string {
	content := strings.TrimSpace(r.settings["default-soa-content"].value)
	if content == "" || content == unsetSOA {
		return ""
	}

	zone := domain{name: "@"}
	parts := strings.Fields(zone.completeSOA(content))
	for i := range parts[:2] {
		parts[i] = strings.ReplaceAll(strings.TrimSuffix(parts[i], "."), "@", "{zone}") + "."
	}
	return "@ " + r.defaultTTL() + " SOA " + strings.Join(parts, " ") + "\n"
}

// defaultTTL returns the TTL in seconds of the records that have none.
func (r *reader) defaultTTL() string {
	if n, err := strconv.ParseUint(r.settings["default-ttl"].value, 10, 31); err == nil {
		return strconv.FormatUint(n, 10)
	}
	return "3600"
}

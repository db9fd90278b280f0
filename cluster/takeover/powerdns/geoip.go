package powerdns

import (
	"regexp"
	"strings"

	"github.com/eider-dns/eider/cluster/takeover/plan"
)

// isGeoIP reports whether a launched backend is the GeoIP backend. Next to other backends, it
// usually has no zones and only provides the GeoIP database for LUA records.
func isGeoIP(launched string) bool {
	kind, _, _ := strings.Cut(launched, ":")
	return kind == "geoip"
}

// geoDomain matches the zone names in a geoip-zones-file, which is YAML.
var geoDomain = regexp.MustCompile(`(?m)^[ \t-]*domain:[ \t]*["']?([^"'\s#]+)`)

// reportGeoIP lists the zones of the GeoIP backend, which are not imported because their answers
// depend on the location of the client.
func (r *reader) reportGeoIP() {
	const instead = "a zone with views: docs/views.md"
	file := r.settings["geoip-zones-file"]
	if file.value == "" {
		return
	}
	text, err := r.Files.Read(r.Files.Path("", file.value))
	if err != nil {
		r.plan.NotImported(file.at, instead, "the zones of the GeoIP backend are not imported, and cannot be listed: %v", err)
		return
	}
	for _, m := range geoDomain.FindAllSubmatch(text, -1) {
		r.plan.SkipZone(plan.Location{File: file.value}, string(m[1]), instead, "the GeoIP backend generates its answers")
	}
}

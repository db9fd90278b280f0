package bind

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/views/geoip"
)

// This file converts elements such as `geoip country DE` in match-clients. They become the regions
// of the view: the countries and continents whose clients it matches. They are converted only if
// some view matches all clients ([reader.hasCatchAll]).

// hasCatchAll reports whether some view matches all clients.
func (r *reader) hasCatchAll(views []*statement) bool {
	return slices.ContainsFunc(views, func(s *statement) bool {
		clients := newScope(s.block(), nil).find("match-clients")
		matchesByRequest := r.dependsOn(s, "match-destinations") || r.dependsOn(s, "match-recursive-only")
		return (clients == nil || r.isAny(clients)) && !matchesByRequest
	})
}

// splitRegions returns a match-clients statement without its geoip elements, and the regions that
// these name. Unless r.byCountry is set, it returns the statement unchanged.
func (r *reader) splitRegions(clients *statement) (rest *statement, regions plan.Places) {
	if clients == nil || !r.byCountry {
		return clients, regions
	}
	var others []statement
	for _, s := range clients.block() {
		kind, code := parseGeoIP(s.words)
		switch kind {
		case "country":
			regions.Countries = append(regions.Countries, code)
		case "continent":
			regions.Continents = append(regions.Continents, code)
		default:
			others = append(others, s)
		}
	}
	if len(others) == len(clients.block()) {
		return clients, regions
	}
	words := slices.Clone(clients.words)
	for i := range words {
		if words[i].braces {
			words[i].block = others
		}
	}
	return &statement{at: clients.at, words: words}, regions
}

// parseGeoIP parses `geoip [db NAME] country|continent CODE` with a two-letter code. For any other
// element, kind is empty.
func parseGeoIP(words []word) (kind, code string) {
	if len(words) > 3 && strings.EqualFold(words[1].text, "db") {
		words = append([]word{words[0]}, words[3:]...)
	}
	if len(words) != 3 || !strings.EqualFold(words[0].text, "geoip") {
		return "", ""
	}
	kind = strings.ToLower(words[1].text)
	code = strings.ToUpper(words[2].text)
	if (kind != "country" && kind != "continent") || !geoip.ValidCode(code) {
		return "", ""
	}
	return kind, code
}

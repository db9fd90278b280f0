package access

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Apexes returns Zones, or else Zone. The caller must not modify the result.
func (r *Rule) Apexes() []record.Name {
	if len(r.Zones) > 0 {
		return r.Zones
	}
	return []record.Name{r.Zone}
}

// NamesZone reports whether a zone is the one of the rule, or in its list.
func (r *Rule) NamesZone(apex record.Name) bool { return slices.ContainsFunc(r.Apexes(), apex.Equal) }

// WithZones returns the rule for other zones. It omits duplicates.
func (r Rule) WithZones(zones ...record.Name) Rule {
	r.Zone = ""
	r.Zones = nil
	seen := make(map[record.Name]bool, len(zones))
	for _, zone := range zones {
		if !seen[zone.Lower()] {
			seen[zone.Lower()] = true
			r.Zones = append(r.Zones, zone)
		}
	}

	wasDormant := r.Dormant
	r.Dormant = nil
	for _, zone := range r.Zones {
		if slices.ContainsFunc(wasDormant, zone.Equal) {
			r.Dormant = append(r.Dormant, zone)
		}
	}

	if len(r.Zones) == 1 {
		r.Zone = r.Zones[0]
		r.Zones = nil
	}
	return r
}

// SplitOver returns the rule for a list of zones, as several rules if the list is too long for one.
func (r Rule) SplitOver(zones []record.Name) (rules []Rule) {
	r.ID = 0
	fixed, _ := json.Marshal(r.WithZones(record.Root)) // a rule can always be encoded
	room := record.MaxSetting - len(fixed)
	for len(zones) > 0 {
		n := 0
		size := 0
		for ; n < len(zones); n++ {
			text, _ := json.Marshal(zones[n].String())
			size += len(text) + len(",")
			if n > 0 && size > room {
				break
			}
		}
		rules = append(rules, r.WithZones(zones[:n]...))
		zones = zones[n:]
	}
	return rules
}

func (r *Rule) checkZones() error {
	isInvalid := func(zone record.Name) bool { return !zone.Valid() }
	switch {
	case slices.ContainsFunc(r.Apexes(), isInvalid), r.Zone != "" && len(r.Zones) > 0:
		return errors.New("invalid zone of a rule; specify a zone, for example --zone example.com, or all zones: --zone '*'")
	case slices.Contains(r.Zones, EveryZone):
		return errors.New("'*' means all zones and cannot be part of a list; specify either zones or '*'")
	}
	return nil
}

// parseZones parses the members zone and zones of a rule.
func parseZones(zone string, zones []string) ([]record.Name, error) {
	if len(zones) == 0 {
		zones = []string{zone}
	}
	names := make([]record.Name, len(zones))
	for i, text := range zones {
		var err error
		if names[i], err = record.ParseName(text); err != nil {
			return nil, err
		}
	}
	return names, nil
}

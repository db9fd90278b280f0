package protocol_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// zoneModel is a simple model of one zone: what was written, and what a server must answer. Names
// are absolute and in lower case.
type zoneModel struct {
	apex     string
	records  map[string]map[string][]string // by owner, or owner@VIEW, and type
	down     map[string]bool                // addresses of pools that fail their health check
	external map[string][]string            // addresses of names outside of the cluster's zones
}

// node returns the data of an owner as clients of a view see it. View "" is the default view.
func (m *zoneModel) node(owner, view string) map[string][]string {
	types := map[string][]string{}
	maps.Copy(types, m.records[owner])
	if view != "" {
		own := m.records[owner+"@"+view]
		if len(own) > 0 { // a CNAME excludes other data, whether in the view or the default
			delete(types, "CNAME")
		}
		if own["CNAME"] != nil {
			clear(types)
		}
		maps.Copy(types, own)
	}
	return types
}

// exists reports whether a name exists in a view, also as an empty non-terminal.
func (m *zoneModel) exists(name, view string) bool {
	for owner, types := range m.records {
		owner, in, _ := strings.Cut(owner, "@")
		if len(types) > 0 && (in == "" || in == view) && dns.IsSubDomain(name, owner) {
			return true
		}
	}
	return false
}

// addresses returns the addresses that the POOL or ALIAS of an owner generates, and whether it has
// one. An ALIAS in the default view resolves its target in that view, even for clients of another.
func (m *zoneModel) addresses(owner, qtype, view string) (list []string, generated bool) {
	if qtype != "A" && qtype != "AAAA" {
		return nil, false
	}
	types := m.node(owner, view)
	if m.records[owner+"@"+view][qtype] != nil {
		return nil, false
	}
	if m.records[owner+"@"+view]["ALIAS"] == nil {
		view = ""
	}
	var all []string
	switch {
	case types["ALIAS"] != nil:
		target := types["ALIAS"][0]
		if list, known := m.external[target]; known {
			all = list
		} else {
			_, all, _ = m.answer(target, qtype, view)
		}
	case types["POOL"] != nil:
		for a := range strings.FieldsSeq(types["POOL"][0]) {
			if strings.Contains(a, "=") {
				break
			}
			if !m.down[a] {
				all = append(all, a)
			}
		}
	default:
		return nil, false
	}
	for _, a := range all {
		if strings.Contains(a, ":") == (qtype == "AAAA") {
			list = append(list, a)
		}
	}
	return list, true
}

// answer returns the response code and the sorted data of the answer section. loops reports that a
// CNAME leads to itself.
func (m *zoneModel) answer(name, qtype, view string) (rcode int, data []string, loops bool) {
	for seen := map[string]bool{}; !seen[name]; { // a CNAME may lead to itself by a wildcard
		seen[name] = true
		for cut := name; cut != m.apex; cut = parentOf(cut) {
			if m.node(cut, view)["NS"] != nil {
				return dns.RcodeSuccess, data, false
			}
		}

		// A name that does not exist may match a wildcard.
		owner := name
		types := m.node(owner, view)
		if len(types) == 0 && !m.exists(name, view) {
			encloser := parentOf(name)
			for !m.exists(encloser, view) {
				encloser = parentOf(encloser)
			}
			owner = "*." + encloser
			types = m.node(owner, view)
			if len(types) == 0 {
				return dns.RcodeNameError, data, false
			}
		}

		if list, generated := m.addresses(owner, qtype, view); generated {
			data = append(data, list...)
			slices.Sort(data)
			return dns.RcodeSuccess, data, false
		}
		target := types["CNAME"]
		if target == nil || qtype == "CNAME" {
			data = append(data, types[qtype]...)
			slices.Sort(data)
			return dns.RcodeSuccess, data, false
		}

		data = append(data, target[0])
		name = target[0]
		if !dns.IsSubDomain(m.apex, name) {
			slices.Sort(data)
			return dns.RcodeSuccess, data, false
		}
	}
	slices.Sort(data)
	return dns.RcodeSuccess, data, true
}

func parentOf(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return parent
}

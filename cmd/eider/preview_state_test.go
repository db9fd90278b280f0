package main

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
)

// fact is a zone, a setting, a record or a comment.
type fact struct{ zone, kind, name, rrtype, data string }

// attributes belong to a fact about a record.
type attributes struct {
	ttl      uint32
	owner    record.OwnerID
	isLeased bool // differences do not show renewals
}

// facts is the state of a cluster, without what changes with every serial or signature.
type facts map[fact]attributes

const (
	zoneFact     = "zone"
	settingFact  = "setting"
	servedFact   = "record"
	disabledFact = "disabled"
	commentFact  = "comment"
)

var bookkeepingTypes = []string{"SOA", "RRSIG", "NSEC", "NSEC3", "DNSKEY", "CDS", "CDNSKEY"}

func newAttributes(ttl uint32, owner record.OwnerID, expires time.Time) attributes {
	return attributes{ttl, owner, !expires.IsZero()}
}

func (f facts) addRecord(zone string, r history.Record) {
	if !slices.Contains(bookkeepingTypes, r.Type) {
		f[fact{zone, servedFact, r.Name, r.Type, r.RData}] = newAttributes(r.TTL, r.OwnerID, r.Expires)
	}
}

// readFacts returns the state of the node, and the serials of its zones.
func (p *previewTest) readFacts() (facts, map[string]uint32) {
	f := facts{}
	serials := map[string]uint32{}
	ctx := p.t.Context()
	_, err := p.node.Zones(ctx, func(z client.ZoneInfo) error {
		serials[z.Zone] = z.Serial
		f[fact{zone: z.Zone, kind: zoneFact}] = attributes{}
		return nil
	})
	p.must(err)

	for zone := range serials {
		apex, _ := record.ParseName(zone)
		_, err := p.node.Records(ctx, client.Filter{Zone: apex}, func(r history.Record) error { f.addRecord(zone, r); return nil })
		p.must(err)
		detail, err := p.node.Zone(ctx, apex)
		p.must(err)

		for _, s := range detail.Settings {
			if s.Set {
				f[fact{zone: zone, kind: settingFact, name: s.Key, data: s.Value}] = attributes{}
			}
		}
	}

	page, err := client.RouteRRsets.Call(ctx, p.node, url.Values{"details": {"1"}, "limit": {"10000"}}, client.NoBody{})
	p.must(err)
	p.versions = map[fact]string{}
	for _, set := range page.RRsets {
		p.versions[fact{zone: set.Zone, name: set.Name, rrtype: set.Type}] = set.Version
		for _, c := range set.Comments {
			f[fact{zone: set.Zone, kind: commentFact, name: set.Name, rrtype: set.Type, data: c.Text}] = attributes{}
		}

		for _, data := range set.Disabled {
			var c operator.Ownership
			if i := slices.IndexFunc(set.Ownerships, func(c operator.Ownership) bool { return c.Record == data }); i >= 0 {
				c = set.Ownerships[i]
			}
			f[fact{zone: set.Zone, kind: disabledFact, name: set.Name, rrtype: set.Type, data: data}] = newAttributes(0, c.OwnerID,
				c.Expires)
		}
	}

	delete(serials, signedZone) // the signer changes it at any time
	return f, serials
}

// after returns the state that an effect predicts.
func (f facts) after(effect *client.Effect) facts {
	f = maps.Clone(f)
	for _, e := range effect.Diff {
		if e.Deleted {
			maps.DeleteFunc(f, func(key fact, _ attributes) bool { return key.zone == e.Zone })
			continue
		}
		f[fact{zone: e.Zone, kind: zoneFact}] = attributes{}
		ownerships := facts{}
		for key, value := range f {
			ownerships[key.anyKind()] = value
		}
		f.applyLines(&e, "-", ownerships)
		f.applyLines(&e, "+", ownerships)
		for key, value := range f {
			ownership := ownerships[key.anyKind()]
			f[key] = attributes{value.ttl, ownership.owner, ownership.isLeased}
		}
	}
	for _, s := range effect.Settings {
		delete(f, fact{zone: s.Zone, kind: settingFact, name: s.Key, data: s.From})
		if s.To != "" {
			f[fact{zone: s.Zone, kind: settingFact, name: s.Key, data: s.To}] = attributes{}
		}
	}
	return f
}

// withoutHiddenComments returns f without the comments of addresses that are generated in one of the
// states. Lists do not show them.
func (f facts) withoutHiddenComments(states ...facts) facts {
	f = maps.Clone(f)
	for _, state := range states {
		for key := range state {
			if key.rrtype == "POOL" {
				maps.DeleteFunc(f, func(c fact, _ attributes) bool { return c == fact{key.zone, commentFact, key.name, "A", c.data} })
			}
		}
	}
	return f
}

// anyKind returns the same key for a served and a disabled record.
func (f fact) anyKind() fact { return fact{zone: f.zone, name: f.name, rrtype: f.rrtype, data: f.data} }

// applyLines applies the lines of a difference that have a sign. Lines only have the owners and leases
// that change, which it stores in ownerships.
func (f facts) applyLines(e *history.ChangeEntry, sign string, ownerships facts) {
	apply := func(key fact, value attributes, changesExistence bool) {
		hasOwnership := value.owner != "" || value.isLeased
		switch {
		case hasOwnership && sign == "+":
			ownerships[key.anyKind()] = value
		case hasOwnership:
			delete(ownerships, key.anyKind())
		}
		switch {
		case changesExistence && sign == "+":
			f[key] = value
		case changesExistence:
			delete(f, key)
		}
	}
	for _, l := range e.Changes {
		if l.Sign == sign && !slices.Contains(bookkeepingTypes, l.Type) {
			apply(fact{e.Zone, servedFact, l.Name, l.Type, l.RData}, newAttributes(l.TTL, l.OwnerID, l.Expires), true)
		}
	}
	for _, l := range e.Attributes {
		if l.Sign == sign && l.RData == "" {
			apply(fact{e.Zone, commentFact, l.Name, l.Type, l.Comment}, attributes{}, true)
		} else if l.Sign == sign {
			apply(fact{e.Zone, disabledFact, l.Name, l.Type, l.RData}, newAttributes(0, l.OwnerID, l.Expires), l.Disabled)
		}
	}
}

// served returns the served records without their owners and leases.
func (f facts) served() facts {
	out := facts{}
	for key, value := range f {
		if key.kind == servedFact {
			out[key] = attributes{ttl: value.ttl}
		}
	}
	return out
}

// differences lists the facts that only f has with -, and those that only other has with +.
func (f facts) differences(other facts) string {
	var lines []string
	for sign, pair := range map[string][2]facts{"-": {f, other}, "+": {other, f}} {
		for key, value := range pair[0] {
			if counterpart, ok := pair[1][key]; !ok || counterpart != value {
				lines = append(lines, fmt.Sprintf("%s %v %v", sign, key, value))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Package parent queries the name servers of a parent zone for DS records and delegations, and
// other servers that sign a zone for their DNSKEY records. If the cluster has the parent zone, LocalCut
// reads it directly.
//
// A result is only valid if more than half of the parent's name servers responded and all responses
// agree. Servers of large zones are updated at different times, and an outdated response could
// complete a key rollover too early. The package has no state.
package parent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Limits of a query.
const (
	maxServers   = 32 // name servers; twice as many as the largest parent zones have
	maxAddresses = 4  // addresses per name server, tried in order
)

// Server is the result of one name server of the parent zone.
type Server struct {
	Name string // or its address if the name is unknown
	DS   int    // number of DS records if Err is nil
	Err  error
}

// Answer contains the DS records of a zone in its parent zone.
type Answer struct {
	Parent  record.Name // apex of the parent zone; empty: the servers are configured
	DS      [][]byte    // sorted RDATA; empty without DS records
	TTL     uint32      // highest TTL of the records or negative responses in seconds
	Servers []Server
}

// ErrUnsure is wrapped if the name servers of the parent zone disagree, or too few respond. The
// returned Answer contains the result of each server.
var ErrUnsure = errors.New("cannot determine the DS records in the parent zone")

// Asker queries parent zones. It is safe for concurrent use.
type Asker struct {
	// Resolvers are queried for the name servers of the parent zone. Default: resolvers of the
	// system.
	Resolvers []netip.AddrPort
	// Port of the name servers of the parent zone; default 53.
	Port uint16
}

// Names returns the apex and the name servers of the parent zone, found with resolvers.
func (a *Asker) Names(ctx context.Context, zone record.Name) (apex record.Name, names []string, err error) {
	for name := zone.Parent(); ; name = name.Parent() {
		reply, err := resolver.Servers(a.Resolvers).Ask(ctx, name.String(), dns.TypeNS)
		if err != nil {
			return "", nil, fmt.Errorf("name servers of %v: %w", name, err)
		}
		for _, rr := range reply.Answer {
			// If the name is an alias, the answer has the name servers of its target.
			isAtName := dns.CanonicalName(rr.Header().Name) == dns.CanonicalName(name.String())
			if ns, ok := rr.(*dns.NS); ok && isAtName && len(names) < maxServers {
				names = append(names, ns.Ns)
			}
		}
		if len(names) > 0 || name.Labels() == 0 {
			slices.Sort(names)
			return name, names, nil
		}
	}
}

// DS queries the DS records of a zone. If servers are given, all of them must respond; otherwise it
// queries the name servers of the parent zone.
func (a *Asker) DS(ctx context.Context, zone record.Name, servers []netip.AddrPort) (Answer, error) {
	out, find, err := a.findServers(ctx, zone, servers)
	if err != nil {
		return Answer{}, err
	}
	sets := make([][][]byte, len(find))
	ttls := make([]uint32, len(find))
	var all sync.WaitGroup
	for i := range find {
		all.Go(func() {
			s := &out.Servers[i]
			var addrs []netip.AddrPort
			addrs, s.Err = find[i](ctx)
			if s.Err == nil {
				sets[i], ttls[i], s.Err = queryDS(ctx, zone, addrs)
				s.DS = len(sets[i])
			}
		})
	}
	all.Wait()
	return out.combine(sets, ttls, len(servers) > 0)
}

// findServers returns an Answer with the names of the servers to query, and for each of them a
// function that returns its addresses.
func (a *Asker) findServers(
	ctx context.Context, zone record.Name, servers []netip.AddrPort,
) (out Answer, find []func(context.Context) ([]netip.AddrPort, error), err error) {
	if zone.Labels() == 0 {
		return out, nil, errors.New("the root zone has no parent zone")
	}
	for _, s := range servers {
		out.Servers = append(out.Servers, Server{Name: s.String()})
		find = append(find, func(context.Context) ([]netip.AddrPort, error) { return []netip.AddrPort{s}, nil })
	}
	if len(servers) == 0 {
		apex, names, err := a.Names(ctx, zone)
		if err != nil {
			return out, nil, err
		}
		if len(names) == 0 {
			return out, nil,
				fmt.Errorf("parent zone of %v not found; specify its name servers: %s",
					zone, suggest.Command("eider zone set %v parent=ADDRESS[,ADDRESS]", zone))
		}
		out.Parent = apex
		for _, name := range names {
			out.Servers = append(out.Servers, Server{Name: name})
			find = append(find, func(ctx context.Context) ([]netip.AddrPort, error) { return a.addresses(ctx, name) })
		}
	}
	return out, find, nil
}

// combine combines the responses of all servers.
func (a Answer) combine(sets [][][]byte, ttls []uint32, everyone bool) (Answer, error) {
	answered := 0
	first := -1
	var errs []error
	for i := range a.Servers {
		if err := a.Servers[i].Err; err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", a.Servers[i].Name, err))
			continue
		}
		answered++
		a.TTL = max(a.TTL, ttls[i])
		if first < 0 {
			first = i
		} else if !slices.EqualFunc(sets[first], sets[i], bytes.Equal) {
			return a, fmt.Errorf("%w: different responses: %s has %s, %s has %s",
				ErrUnsure, a.Servers[first].Name, describeDS(sets[first]), a.Servers[i].Name, describeDS(sets[i]))
		}
	}
	if answered*2 <= len(sets) || (everyone && answered < len(sets)) {
		return a, fmt.Errorf("%w: %d of %d name servers responded: %w", ErrUnsure, answered, len(sets), errors.Join(errs...))
	}
	a.DS = sets[first]
	return a, nil
}

func describeDS(ds [][]byte) string {
	switch len(ds) {
	case 0:
		return "no DS record"
	case 1:
		return "one DS record"
	}
	return fmt.Sprintf("%d different DS records", len(ds))
}

// Results of comparing the DS records in a parent zone with the keys of a zone.
const (
	DSMatches = "matches" // a record matches a key that signs the DNSKEY RRset
	DSMissing = "missing" // there is no record, or only those of other signers
	DSWrong   = "wrong"   // there are records, but none matches such a key
)

// Destinations of a delegation.
const (
	LeadsToOthers  = "others"    // to name servers of the zone that are not known as nodes or secondaries
	LeadsElsewhere = "elsewhere" // only to servers that the zone does not list
	LeadsNowhere   = "nowhere"   // no name server has an address
	LeadsUnknown   = "unknown"   // the addresses could not be looked up
)

// Results of comparing the keys that a resolver finds for a zone with those on this cluster.
const (
	KeysServed  = "served"
	KeysMissing = "missing" // the resolver finds no keys, or only others
	KeysUnknown = "unknown"
)

// Observation is the result of a verification, as stored in record.ZoneDelegation. It can hold
// back a key rollover, but never advances one.
type Observation struct {
	Checked    time.Time `json:"checked"`
	Delegation string    `json:"delegation"` // of NS records and glue: ok, warning or error; empty if unconfirmed
	Servers    string    `json:"servers"`    // digest of the zone's name servers at that time
	DS         string    `json:"ds"`
	KeyTag     uint16    `json:"key_tag,omitempty"` // with DSMatches

	// IsWrong reports that the parent zone sends resolvers to a name server or an address that the
	// zone does not list, or to none.
	IsWrong bool `json:"is_wrong,omitempty"`
	// WasRight reports that this verification or an earlier one has found the delegation not to be wrong.
	WasRight bool `json:"was_right,omitempty"`

	// Leads is one of the Leads constants. It is empty if the delegation leads to this cluster, or does not exist.
	Leads string `json:"leads,omitempty"`
	// Keys is one of the Keys constants. It is empty if there was no reason to compare the keys.
	Keys string `json:"keys,omitempty"`

	// KeyTags is the encoded result of MatchingTags. As a string, it keeps the type comparable.
	KeyTags string `json:"key_tags,omitempty"`
	// DSTTL is the largest TTL of the matching DS records in seconds; 0 if it is unknown.
	DSTTL uint32 `json:"ds_ttl,omitempty"`
}

// SetMatchingDS sets KeyTags and DSTTL from the responses of the parent's name servers. dnskeys is the
// rdata of the keys that sign the DNSKEY RRset of the zone.
func (o *Observation) SetMatchingDS(zone record.Name, dnskeys [][]byte, responses []Delegation) {
	var lists [][]uint16
	for _, d := range responses {
		var tags []uint16
		for _, key := range dnskeys {
			if slices.ContainsFunc(dnssec.UsableDS(d.DS), func(ds []byte) bool { return record.IsDSOf(zone, ds, key) }) {
				tags = append(tags, record.KeyTag(key))
			}
		}
		if d.Err == nil && len(tags) > 0 {
			lists = append(lists, tags)
			o.DSTTL = max(o.DSTTL, d.DSTTL)
		}
	}
	if len(lists) == 0 {
		return
	}

	slices.SortFunc(lists, slices.Compare)
	encoded, _ := json.Marshal(slices.CompactFunc(lists, slices.Equal)) // numbers cannot fail
	o.KeyTags = string(encoded)
}

// MatchingTags returns the tags of the keys that have a DS record. There are several lists if the name
// servers of the parent zone disagree. Results of lower feature levels have only one of the tags.
func (o *Observation) MatchingTags() (lists [][]uint16) {
	if json.Unmarshal([]byte(o.KeyTags), &lists) != nil && o.DS == DSMatches {
		return [][]uint16{{o.KeyTag}}
	}
	return lists
}

// DecodeObservation returns a stored Observation, or the zero value if there is none.
func DecodeObservation(value []byte) Observation {
	if value == nil {
		return Observation{}
	}
	var o Observation
	if json.Unmarshal(value, &o) != nil {
		return Observation{}
	}

	// Releases before 1.3.0 have stored only the latest result.
	o.WasRight = o.WasRight || o.Delegation == "ok"
	return o
}

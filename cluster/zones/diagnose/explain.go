// Package diagnose explains the responses for a name, and finds likely mistakes in names, records
// and delegations. It changes nothing.
package diagnose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Explained contains the responses that a client gets for a name, with reasons.
type Explained struct {
	Name    string            `json:"name"`
	From    netip.Addr        `json:"from"`
	Zone    string            `json:"zone"`
	View    string            `json:"view"`    // empty: none
	Because string            `json:"because"` // reason for the choice of the view
	Answers []ExplainedAnswer `json:"answers"` // one per queried type

	Refusal *Refusal `json:"refusal,omitempty"` // if access rules cause a REFUSED
}

// ExplainedAnswer is the response to a query for one type.
type ExplainedAnswer struct {
	Type    string            `json:"type"`
	Outcome string            `json:"outcome"` // for example NOERROR, NODATA, NXDOMAIN, REFUSED
	Records []ExplainedRecord `json:"records"`
}

// ExplainedRecord is a record of a response.
type ExplainedRecord struct {
	Name  string `json:"owner"`
	TTL   uint32 `json:"ttl"`
	Type  string `json:"type"`
	RData string `json:"rdata"`
	Why   string `json:"why"`
}

// Explain returns the responses that a client at an address gets for a name, using the code that
// answers queries. Without types, it covers all types at the name, or A and AAAA if there are none.
func Explain(data store.Reader, name record.Name, from netip.Addr, types []record.Type) (Explained, error) {
	return ExplainWithExpired(data, nil, name, from, types)
}

// ExplainWithExpired is Explain for a node whose zones may have expired. isExpired may be nil.
func ExplainWithExpired(
	data store.Reader, isExpired func(zone uint32) bool, name record.Name, from netip.Addr, types []record.Type,
) (Explained, error) {
	state, ok := data.(*store.View)
	if !ok {
		return Explained{}, operator.ErrNoData
	}

	out := Explained{Name: name.String(), From: from, Answers: []ExplainedAnswer{}}
	visible := newClientAccess(state, from)
	zone, ok := visible.zoneOf(name)
	if !ok {
		return out, &access.NotFoundError{What: "zone that contains " + name.String()}
	}
	out.Zone = zone.Apex.String()

	geoIP, err := geoip.Load(state)
	if err != nil {
		return out, err
	}
	out.View, out.Because = views.Explain(state.ClientViews(), geoIP, from)

	var reader lookup.Reader = state
	if out.View != "" {
		r := new(views.Reader)
		r.Reset(state, out.View)
		reader = r
	}

	if len(types) == 0 {
		types = typesOf(state, reader, zone, name)
	}

	for _, t := range types {
		reader := reader
		if shares := new(views.PoolReader); shares.Reset(reader, state, out.View, from, t) {
			reader = shares
		}
		if visible.restrictions != nil { // also restricts the zones of ALIAS targets
			reader = restrictedReader{reader, visible.restrictions, visible.client}
		}

		var a lookup.Answer
		lookup.Resolve(expiryReader{reader, isExpired}, &lookup.Question{Name: []byte(name), Type: t}, &a)
		if a.Outcome == lookup.Refused && out.Refusal == nil {
			out.Refusal = visible.refusal(name, t)
		}

		out.Answers = append(out.Answers, ExplainedAnswer{
			Type:    zonefile.TypeString(t),
			Outcome: outcomeText(a.Outcome),
			Records: explainRecords(visible, &a, out.View, from),
		})
	}
	return out, nil
}

// explainRecords returns the records of the answer section, each with the reason why it is there.
// The result is never nil.
func explainRecords(visible clientAccess, answer *lookup.Answer, viewName string, from netip.Addr) []ExplainedRecord {
	records := []ExplainedRecord{}
	for i := range answer.Answer {
		entry := &answer.Answer[i]
		owner := record.Name(entry.Name)

		data := [][]byte{entry.Target}
		if entry.Set != nil {
			data = data[:0]
			for it := entry.Set.Data(); it.Next(); {
				data = append(data, it.RData())
			}
		}

		for _, rdata := range data {
			records = append(records, ExplainedRecord{
				Name:  owner.String(),
				TTL:   entry.TTL,
				Type:  zonefile.TypeString(entry.Type),
				RData: zonefile.FormatRData(entry.Type, rdata),
				Why:   answerReason(visible, owner, entry.Type, rdata, viewName, from),
			})
		}
	}
	return records
}

// outcomeText returns the name under which operators know an outcome.
func outcomeText(o lookup.Outcome) string {
	switch o {
	case lookup.Success, lookup.Chain:
		return "NOERROR"
	case lookup.Unavailable:
		return "SERVFAIL"
	default:
		return o.String()
	}
}

// expiryReader is a lookup.Reader that marks expired zones.
type expiryReader struct {
	lookup.Reader
	isExpired func(zone uint32) bool // may be nil
}

// Zone returns the zone of a name.
func (r expiryReader) Zone(key []byte) (record.ZoneRef, bool) {
	ref, ok := r.Reader.Zone(key)
	ref.Down = ok && r.isExpired != nil && r.isExpired(ref.ID)
	return ref, ok
}

// restrictedReader is a lookup.Reader restricted to the zones that a client may query.
type restrictedReader struct {
	lookup.Reader
	restrictions *access.QueryRestrictions
	client       access.Client
}

// Zone returns the zone with an apex if the client may query it.
func (r restrictedReader) Zone(key []byte) (record.ZoneRef, bool) {
	ref, ok, _ := r.restrictions.Zone(r.client, r.Reader, key)
	return ref, ok
}

// typesOf returns the types that a name has for a reader, or A and AAAA.
func typesOf(state *store.View, reader lookup.Reader, zone record.Zone, name record.Name) (types []record.Type) {
	sets, exists := reader.Node(zone.ID, name.Key(), nil)
	for encloser := name; !exists && len(encloser) > len(zone.Apex); { // a wildcard may match
		encloser = encloser.Parent()
		_, exists = reader.Node(zone.ID, encloser.Key(), nil)
		sets, _ = reader.Node(zone.ID, encloser.Below("*").Key(), nil)
	}

	for _, s := range sets {
		if s.Set.Count() > 0 && !s.Type.IsSignerOutput() {
			types = append(types, s.Type)
		}
	}
	if len(types) == 0 || slices.Contains(types, record.TypeCNAME) {
		return []record.Type{record.TypeA, record.TypeAAAA}
	}
	slices.Sort(types)
	return types
}

// answerReason returns the reason why a response contains a record.
func answerReason(visible clientAccess, owner record.Name, t record.Type, data []byte, viewName string, from netip.Addr) string {
	state := visible.state
	zone, ok := visible.zoneOf(owner)
	if !ok {
		return ""
	}

	sourceName := owner
	source := ""
	for {
		viewSets, _ := state.InView(zone.ID, sourceName.Key(), viewName, nil)
		if viewName != "" && slices.ContainsFunc(viewSets, func(s record.TypeSet) bool { return s.Type == t }) {
			source = "view " + viewName
			break
		}
		if state.Get(zone.ID, sourceName.Key(), t) != nil {
			source = "all clients"
			break
		}

		// Try the next wildcard towards the apex: a.b.example, *.b.example, *.example.
		if strings.HasPrefix(string(sourceName), "\x01*") {
			sourceName = sourceName.Parent()
		}
		if sourceName.Equal(zone.Apex) || sourceName == record.Root {
			return "synthesized from a DNAME"
		}
		sourceName = "\x01*" + sourceName.Parent()
	}

	if sourceName != owner {
		source += ", by " + sourceName.String()
	}

	for generator := range state.AddressSourcesOf(zone) {
		inView := generator.View != ""
		otherView := inView != strings.HasPrefix(source, "view") || (inView && generator.View != viewName)
		if !generator.Name.Equal(sourceName) || !t.IsGenerated() || otherView {
			continue
		}
		if generator.Type == record.TypeAlias {
			return source + ", ALIAS of " + record.Name(generator.RData).String()
		}
		return source + ", " + poolReason(state, generator.RData, data, from)
	}
	return source
}

// poolReason returns the reason why a pool returns an address to a client.
func poolReason(state *store.View, rdata, data []byte, from netip.Addr) string {
	p, err := record.ParsePool(string(rdata))
	a, ok := netip.AddrFromSlice(data)
	if err != nil || !ok {
		return "POOL"
	}
	group := slices.IndexFunc(p.Groups, func(g []netip.Addr) bool { return slices.Contains(g, a) })
	source := fmt.Sprintf("POOL, group %d of %d", group+1, len(p.Groups)) + weightReason(state.ServedAddresses(&p), &p, a, from)
	for _, c := range []*record.Check{nil, &p.Check} {
		if c != nil && c.Kind == "" {
			continue
		}
		if o, ok := state.Observation(record.SubjectOf(a, c)); ok {
			return fmt.Sprintf("%s, %v since %s by %s", source, o.State, time.Unix(o.Since, 0).UTC().Format(time.DateTime+" UTC"), o.By)
		}
	}
	if p.Check.Kind == "" {
		return source + ", without health checks"
	}
	return source + ", assumed healthy"
}

// weightReason returns the reason why a weighted pool returns an address to a client. It starts
// with a comma, and is empty for pools without weights.
func weightReason(served []netip.Addr, p *record.Pool, a, from netip.Addr) string {
	if p.Weights == nil {
		return ""
	}
	total := 0
	hasOthers := false
	for _, other := range served {
		if other.Is4() == a.Is4() {
			total += max(p.Weights[other], 1)
			hasOthers = hasOthers || other != a
		}
	}
	if !hasOthers {
		return ", for all clients, since no other healthy address has weight"
	}
	client := from.Unmap().String()
	if prefix, err := from.Unmap().Prefix(64); err == nil && !from.Unmap().Is4() { // as record.ClientOf does
		client = prefix.String()
	}
	return fmt.Sprintf(", share %d of %d, selected by the hash of %s", max(p.Weights[a], 1), total, client)
}

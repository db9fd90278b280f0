package server

import (
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/internal/zoneset"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
)

// "View" has two meanings here. The interface View is a snapshot of the store, and a DNS view is a set of
// records for some clients (split horizon).
//
// lookup.Resolve knows nothing about clients. It reads through a stack of lookup.Readers instead, in
// which each layer is present only if the query needs it:
//
//	clientReader      hides denied zones, marks expired ones
//	views.PoolReader  selects one address from each weighted pool
//	views.Reader      adds the records of the client's DNS view
//	View              the snapshot
//
// The layers are fields of the scratch, so that building the stack allocates nothing.

// clientReader shows the zones as one client sees them. It hides the zones that access rules deny to
// the client and marks expired ones, including those that an alias or the name of a name server
// leads to.
type clientReader struct {
	lookup.Reader                  // the store snapshot, or one of the following on top of it
	records       views.Reader     // adds the records of the client's DNS view (split horizon)
	pools         views.PoolReader // selects one address from each weighted pool

	expired zoneset.Set               // IDs of expired secondary zones
	rules   *access.QueryRestrictions // nil: the client may query all zones
	client  access.Client
	isSOA   bool // the query is for an SOA record, which the primaries of a catalog may read despite the rules
	hidden  bool // a zone was hidden; answerQuery then explains a REFUSED with edeProhibited
}

// Zone returns the zone of a name that is visible to the client.
func (c *clientReader) Zone(key []byte) (ref record.ZoneRef, ok bool) {
	if c.rules == nil || (c.isSOA && c.rules.IsPrimaryOf(c.client, key)) {
		ref, ok = c.Reader.Zone(key)
	} else {
		var hidden bool
		ref, ok, hidden = c.rules.Zone(c.client, c.Reader, key)
		c.hidden = c.hidden || hidden
	}

	if c.expired.Len() > 0 {
		ref.Down = c.expired.Has(ref.ID)
	}
	return ref, ok
}

// resolve looks up the answer to the query in a snapshot, as its client sees it, and stores it in
// s.answer. It returns false if the client subnet option is malformed.
func (r *responder) resolve(s *scratch, snapshot View, t Transport) bool {
	viewName, alternatives, ok := r.clientViewName(s, snapshot)
	if !ok {
		return false
	}

	c := &s.clientReader
	question := &s.query.Question
	reader := lookup.Reader(snapshot)
	if viewName != "" || alternatives != nil {
		source, ok := snapshot.(views.Source)
		c.records.Reset(source, viewName)
		if ok {
			c.records.CompareWith(alternatives)
			reader = &c.records
		}
	}

	if pools, ok := snapshot.(views.PoolSource); ok && pools.HasShares() {
		if c.pools.Reset(reader, pools, viewName, s.from, question.Type) {
			reader = &c.pools
		}
	}

	if rules := r.options.QueryRestrictions(snapshot); rules != nil || s.policy.expired.Len() > 0 {
		c.Reader = reader
		c.rules = rules
		c.expired = s.policy.expired
		c.isSOA = question.Type == record.TypeSOA
		c.client = access.Client{From: s.from.Unmap(), Key: s.signature.key, TLS: t.Encrypted()}
		reader = c
	}

	// All clients see the same NSEC3 records, so the version of the snapshot is valid for every stack.
	question.Version = 0
	if versioned, ok := snapshot.(interface{ Version() uint64 }); ok {
		question.Version = versioned.Version()
	}
	lookup.Resolve(reader, question, &s.answer)

	// The scratch outlives the query, and the layers would keep the snapshot in memory.
	if c.Reader != nil || c.records.Source != nil || c.pools.Reader != nil {
		c.Reader = nil
		c.records.Source = nil
		c.pools = views.PoolReader{}
	}

	// Weighted pools depend on the resolver's address, so they do not affect the scope.
	if !c.records.DiffersInOtherViews() { // clients in other networks get the same answer
		s.scope = 0
	}
	return true
}

// clientViewName returns the name of the client's DNS view (split horizon), or an empty string. If
// the client subnet option decided, alternatives are the views that clients in other networks may
// be in. ok is false if the option is malformed. It also sets s.subnet and s.scope for the reply.
func (r *responder) clientViewName(s *scratch, v View) (name string, alternatives []string, ok bool) {
	option := s.query.Subnet
	s.scope = 0
	if r.options.ClientViews == nil {
		return "", nil, true
	}

	table := r.options.ClientViews(v)
	if table == nil || !s.from.IsValid() {
		return "", nil, true
	}

	if s.signature.key != "" {
		if name, ok := table.OfKey(s.signature.key, s.from); ok {
			return name, nil, true
		}
	}

	if option == nil || len(table.GeoViews()) == 0 {
		return table.Of(s.from), nil, true
	}

	client, length, known, ok := message.ParseSubnet(option)
	if !ok {
		return "", nil, false
	}
	if !known { // an unsupported address family
		return table.Of(s.from), nil, true
	}

	s.subnet = option
	if length == 0 { // the client opted out (RFC 7871 section 7.1.2), so the resolver's address is used
		return table.Of(s.from), nil, true
	}

	name, scope, byClient := table.OfSubnet(s.from, client)
	if !byClient {
		return name, nil, true
	}
	if name == "" && client.IsPrivate() { // it says nothing about the location (RFC 7871 section 11.3)
		name = table.Of(s.from)
		scope = length
	}
	s.scope = uint8(min(scope, length)) // the scope must not exceed the length that the resolver sent
	return name, table.GeoViews(), true
}

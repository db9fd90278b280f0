package endpoint

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Comment is a comment of an RRset in the Eider API. The PowerDNS API shows the same comments.
type Comment struct {
	Text string    `json:"text"`
	By   string    `json:"by,omitempty"`
	Time time.Time `json:"time,omitzero"`
}

// RRset is an RRset in the Eider API, in the format that /changes accepts.
type RRset struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	TTL     uint32   `json:"ttl"` // in seconds
	Records []string `json:"records"`

	Comments []Comment `json:"comments,omitempty"` // only in lists
	Answered []string  `json:"answered,omitempty"` // only in lists, for POOL and ALIAS: the generated addresses
	Claims   []Claim   `json:"claims,omitempty"`   // only in lists: the records that have an owner or a lease
}

// Claim is the owner and the lease of a record.
type Claim struct {
	Record  string         `json:"record"` // as in RRset.Records
	OwnerID record.OwnerID `json:"owned_by,omitempty"`
	Expires time.Time      `json:"expires,omitzero"` // end of the lease
}

// NewClaims formats the claims of an RRset.
func NewClaims(set *record.RRset, claims record.Claims) (out []Claim) {
	for _, data := range set.Data {
		if at, found := claims.Search(set.Type, data); found {
			out = append(out, Claim{zonefile.FormatRData(set.Type, data), claims[at].Owner, operator.LeaseEnd(claims[at])})
		}
	}
	return out
}

// NewRRset formats an RRset without its comments.
func NewRRset(set record.RRset) RRset {
	out := RRset{Name: set.Owner.String(), Type: zonefile.TypeString(set.Type), TTL: set.TTL, Records: make([]string, 0, len(set.Data))}
	for _, data := range set.Data {
		out.Records = append(out.Records, zonefile.FormatRData(set.Type, data))
	}
	return out
}

// currentState is the state that did not match the preconditions of a change. Clients can send it
// as `expect` of the next attempt.
type currentState struct {
	Zones  []zoneSerial   `json:"zones,omitempty"`
	RRsets []currentRRset `json:"rrsets,omitempty"`
}

// currentRRset is an RRset that another client has changed. It has no records if the RRset does not
// exist.
type currentRRset struct {
	RRset
	By   string    `json:"by,omitempty"` // author and time of the last change, if it is in the journal
	Time time.Time `json:"time,omitzero"`
}

// findCurrentState returns the current state for all preconditions that do not hold, or nil.
func findCurrentState(view operator.Reader, pre []record.Precondition) *currentState {
	out := currentState{}
	for i := range pre {
		p := &pre[i]
		switch p.Kind {
		case record.PreSerialIs:
			if z, ok := record.ZoneAt(view, p.Owner); ok && z.Serial != p.Serial {
				out.Zones = append(out.Zones, zoneSerial{z.Apex.String(), z.Serial})
			}
		case record.PreRRsetEquals, record.PreRRsetAndTTL, record.PreRRsetAbsent:
			set, _, _ := operator.LookupRRset(view, p.Owner, p.Type)
			if sameRecords(p.Type, set.Data, p.Data) && (p.Kind != record.PreRRsetAndTTL || set.TTL == p.Serial) {
				continue
			}
			current := currentRRset{RRset: NewRRset(set)}
			if len(out.RRsets) < maxErrors { // each lookup reads the journal
				current.By, current.Time = history.LastChange(view, p.Owner, p.Type)
			}
			out.RRsets = append(out.RRsets, current)
		}
	}
	if len(out.Zones)+len(out.RRsets) == 0 {
		return nil
	}
	return &out
}

// sameRecords reports whether two RRsets contain the same data in any order.
func sameRecords(t record.Type, a, b [][]byte) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x []byte) bool {
		return !slices.ContainsFunc(b, func(y []byte) bool { return record.EqualRData(t, x, y) })
	})
}

// GeneratedAddresses returns the current addresses of a POOL or ALIAS. records are the generated
// records that clients outside of views get. A pool with weights gives each client only some of its
// addresses, so all of them are returned.
func GeneratedAddresses(view operator.Reader, set *record.RRset, records []record.RRset) (out []string) {
	if set.Type == record.TypePool && len(set.Data) == 1 {
		p, err := record.ParsePool(string(set.Data[0]))
		if _, restricted := view.(*restrictedView); !restricted && err == nil && p.Weights != nil {
			for _, a := range operator.Complete(view).ServedAddresses(&p) {
				out = append(out, a.String())
			}
			return out
		}
	}
	for i := range records {
		for _, data := range records[i].Data {
			out = append(out, zonefile.FormatRData(records[i].Type, data))
		}
	}
	return out
}

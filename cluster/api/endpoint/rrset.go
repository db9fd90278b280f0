package endpoint

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// The parts of an RRset in the Eider API.
type (
	RRset     = operator.RRset
	Comment   = operator.Comment
	Ownership = operator.Ownership
)

// NewRRset formats an RRset without its comments.
func NewRRset(set record.RRset) RRset { return (&operator.StoredRRset{RRset: set}).Format() }

// currentState is the state that did not match the preconditions of a change. Clients can send it
// as `expect` of the next attempt.
type currentState struct {
	Zones  []client.ZoneSerial `json:"zones,omitempty"`
	RRsets []currentRRset      `json:"rrsets,omitempty"`
}

// currentRRset is an RRset that another client has changed. It has no records if the RRset does not
// exist.
type currentRRset struct {
	Zone string `json:"zone,omitempty"` // set if the precondition names the zone, or expects a version of the RRset
	RRset
	By   string    `json:"by,omitempty"` // author and time of the last change, if it is in the journal
	Time time.Time `json:"time,omitzero"`
}

// findCurrentState returns the current state for all preconditions that do not hold, or nil.
func findCurrentState(view store.Reader, pre []record.Precondition) *currentState {
	out := currentState{}
	for i := range pre {
		p := &pre[i]
		switch p.Kind {
		case record.PreSerialIs:
			if z, ok := record.ZoneAt(view, p.Name); ok && z.Serial != p.Serial {
				out.Zones = append(out.Zones, client.ZoneSerial{Zone: z.Apex.String(), Serial: z.Serial})
			}
		case record.PreRRsetEquals, record.PreRRsetAndTTL, record.PreRRsetAbsent:
			set := record.RRset{Name: p.Name, Type: p.Type}
			zone := operator.ZoneOfRRset(view, p.Zone, p.Name, p.Type)
			if zone.Apex != "" {
				set = draft.RRsetIn(view, zone.ID, p.Name, p.Type)
			}
			if sameRecords(p.Type, set.Data, p.Data) && (p.Kind != record.PreRRsetAndTTL || set.TTL == p.Serial) {
				continue
			}

			current := currentRRset{RRset: NewRRset(set)}
			if p.Zone != "" {
				current.Zone = p.Zone.String()
			}
			if len(out.RRsets) < maxErrors { // each lookup reads the journal
				current.By, current.Time = history.LastChangeIn(view, zone.Apex, p.Name, p.Type)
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
func GeneratedAddresses(view store.Reader, set *record.RRset, records []record.RRset) (out []string) {
	if set.Type == record.TypePool && len(set.Data) == 1 {
		p, err := record.ParsePool(string(set.Data[0]))
		if _, restricted := view.(*restrictedView); !restricted && err == nil && p.Weights != nil {
			for _, a := range view.ServedAddresses(&p) {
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

package promotion

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Queries cannot verify two kinds of records, so these are compared as the servers store them:
//   - A child zone on the same server answers in place of its delegation and glue.
//   - The import disables a DNAME record that PowerDNS does not apply, but transfers and returns.

// storedRecords are the records of a zone in the cluster.
type storedRecords struct {
	served         draft.RecordSet // including those that a child zone hides
	disabledDNAMEs draft.RecordSet
	allDisabled    []zonefile.RR
}

// isHidden reports whether an RRset of a zone is a delegation or glue for which a child zone answers.
func (p *promotion) isHidden(z *Zone, name record.Name, t record.Type) bool {
	return (t == record.TypeNS || t.Address()) && p.zoneOf(name, t) != z.apex
}

// compareStored sets lacksHidden from the old server's content of a zone, and removes the DNAME records from
// that content that the cluster has disabled.
func (p *promotion) compareStored(ctx context.Context, z *Zone, old *draft.Content) error {
	z.lacksHidden = ""

	var hidden []zonefile.RR
	hasDNAME := false
	for set := range old.RRsets() {
		hasDNAME = hasDNAME || set.Type == record.TypeDNAME
		if !p.isHidden(z, set.Name, set.Type) {
			continue
		}
		for _, data := range set.Data {
			hidden = append(hidden, zonefile.RR{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: data})
		}
	}
	if hidden == nil && !hasDNAME {
		return nil
	}

	stored, err := p.readStored(ctx, z)
	if err != nil {
		return err
	}

	if at := slices.IndexFunc(hidden, func(rr zonefile.RR) bool { return !stored.served.Has(rr.Name, rr.Type, rr.Data) }); at >= 0 {
		z.lacksHidden = formatRecord(hidden[at])
	}
	old.Remove(&stored.disabledDNAMEs)
	return nil
}

func formatRecord(rr zonefile.RR) string {
	return strings.Join(strings.Fields(zonefile.FormatRR(rr)), " ")
}

func (p *promotion) readStored(ctx context.Context, z *Zone) (*storedRecords, error) {
	response, err := p.node.Request(ctx, client.RouteSyncState.Method, client.RouteSyncState.Path+"?zone="+url.QueryEscape(z.Name), nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	stored := new(storedRecords)
	for lines := json.NewDecoder(response.Body); ; {
		var line client.StateLine
		if err := lines.Decode(&line); err != nil || line.End {
			return stored, err
		}

		for _, rr := range recordsOf(line.RRset) {
			stored.served.Add(rr.Name, rr.Type, rr.Data)
		}
		for _, rr := range recordsOf(line.Disabled) {
			stored.allDisabled = append(stored.allDisabled, rr)
			if rr.Type == record.TypeDNAME {
				stored.disabledDNAMEs.Add(rr.Name, rr.Type, rr.Data)
			}
		}
	}
}

// recordsOf returns the records of an RRset, which may be nil.
func recordsOf(set *client.WireRRset) (records []zonefile.RR) {
	if set == nil {
		return nil
	}
	for _, data := range set.Data {
		records = append(records, zonefile.RR{Name: record.Name(set.Name), Type: record.Type(set.Type), TTL: set.TTL, Data: data})
	}
	return records
}

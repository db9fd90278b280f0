package zoneimport

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// addressTypes are the types that give a name server its addresses.
var addressTypes = []record.Type{record.TypeA, record.TypeAAAA, record.TypePool, record.TypeAlias}

// ownServers are the name servers that an import uses in place of those in its file.
type ownServers struct {
	primary      record.Name   // for the SOA record
	records      []zonefile.RR // NS records and addresses
	isSignedHere bool          // the cluster replaces the signatures of the file
}

// readOwnServers returns the name servers for the parameters keep_ns and ns, or nil without these.
func readOwnServers(c *endpoint.Call, apex record.Name) (*ownServers, error) {
	keeps := endpoint.IsSet(c.R, "keep_ns")
	listed := strings.Fields(strings.Join(c.R.URL.Query()["ns"], " "))
	switch {
	case !keeps && len(listed) == 0:
		return nil, nil
	case keeps && len(listed) > 0:
		return nil, endpoint.InvalidField("ns", "cannot be combined with keep_ns; omit one of them")
	}

	view, err := c.OpenView()
	if err != nil {
		return nil, err
	}
	defer view.Close()
	own := &ownServers{isSignedHere: view.ZoneSetting(apex, record.ZoneDNSSEC) != nil}
	if keeps {
		return own, own.copyFrom(view, apex)
	}

	names, addresses, err := zoneload.ParseNameServers(apex, listed)
	if err != nil {
		return nil, endpoint.InvalidField("ns", "%v", err)
	}
	own.primary = names[0]
	for _, name := range names {
		own.add(record.RRset{Name: apex, Type: record.TypeNS, TTL: zoneconfig.DefaultTTL, Data: [][]byte{[]byte(name)}})
	}
	for _, op := range addresses {
		own.add(record.RRset{Name: op.Name, Type: op.Type, TTL: op.TTL, Data: op.Data})
	}
	return own, nil
}

// copyFrom takes the name servers of an existing zone, their addresses in that zone, and its MNAME.
func (o *ownServers) copyFrom(view store.Reader, apex record.Name) (err error) {
	servers := diagnose.NameServers(view, apex)
	if len(servers.Data) == 0 {
		return endpoint.InvalidField("keep_ns", "zone %s has no name servers yet; list them in the parameter ns", apex)
	}

	zone, _ := record.ZoneAt(view, apex)
	o.add(servers)
	for _, data := range servers.Data {
		for _, t := range addressTypes {
			o.add(operator.ReadRRset(view, zone, record.Name(data), t).RRset)
		}
	}

	o.primary, _, err = record.NameFromWire(slices.Concat(operator.ReadRRset(view, zone, apex, record.TypeSOA).Data...))
	return err
}

func (o *ownServers) add(set record.RRset) {
	for _, data := range set.Data {
		o.records = append(o.records, zonefile.RR{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: bytes.Clone(data)})
	}
}

// replaces reports whether a record of the file gives way to o.records: an NS record if these have NS
// records at its name, and an address or a CNAME record if these have addresses there.
func (o *ownServers) replaces(rr *zonefile.RR) bool {
	isNS := rr.Type == record.TypeNS
	if !isNS && rr.Type != record.TypeCNAME && !slices.Contains(addressTypes, rr.Type) {
		return false
	}
	return slices.ContainsFunc(o.records, func(own zonefile.RR) bool {
		return own.Name.Equal(rr.Name) && isNS == (own.Type == record.TypeNS)
	})
}

// maxComparedServers is the maximum number of name servers whose addresses an import collects.
const maxComparedServers = 13

// readRecords calls add with the records to import: those of the file, and then those of f.own. It also
// sets f.hasApexCNAME, f.servers and f.serverAddrs.
func (f *importFile) readRecords(reader *zoneload.Reader, src zoneload.Source, add func(zonefile.RR) error) error {
	f.serverAddrs = map[record.Name][]netip.Addr{}
	accept := func(rr zonefile.RR) error {
		if rr.Type == record.TypeCNAME && rr.Name.Equal(f.apex) {
			f.hasApexCNAME = true
		}
		if rr.Type == record.TypeNS && rr.Name.Equal(f.apex) {
			f.servers = append(f.servers, bytes.Clone(rr.Data))
		}

		isServer := slices.ContainsFunc(f.servers[:min(len(f.servers), maxComparedServers)], func(name []byte) bool {
			return rr.Name.Equal(record.Name(name))
		})
		isAddress := rr.Type == record.TypeA || rr.Type == record.TypeAAAA
		if addr, ok := netip.AddrFromSlice(rr.Data); ok && isServer && isAddress {
			f.serverAddrs[rr.Name.Lower()] = append(f.serverAddrs[rr.Name.Lower()], addr)
		}
		return add(rr)
	}

	traits, err := reader.ReadZone(src, func(rr zonefile.RR) error {
		switch {
		case f.own == nil: // the record stays as it is
		case f.own.replaces(&rr):
			return nil
		case rr.Type == record.TypeRRSIG && !f.own.isSignedHere:
			const what = "other name servers would invalidate the signatures of the file; remove its DNSSEC records"
			return &zonefile.Error{Line: rr.Line, Column: rr.Column, What: what}
		case rr.Type == record.TypeSOA: // replace the MNAME, its first field
			if primary, _, err := record.NameFromWire(rr.Data); err == nil {
				rr.Data = append([]byte(f.own.primary), rr.Data[len(primary):]...)
			}
		}
		return accept(rr)
	})
	f.traits = traits
	if err != nil || f.own == nil {
		return err
	}

	for _, rr := range f.own.records {
		if err := accept(rr); err != nil {
			return err
		}
	}
	return nil
}

// serverWarnings returns a warning if the file replaces all name servers of the zone, or creates one
// whose name servers are not nodes. A merge gets none.
func (f *importFile) serverWarnings(c *endpoint.Call, view store.Reader) []importWarning {
	current := diagnose.NameServers(view, f.apex)
	code := "name_servers_replaced"
	text := diagnose.ReplacedNameServers(current, f.servers)

	mayInspect := c.Inspector != nil && !c.IsRestricted()
	if len(current.Data) == 0 && f.own == nil && mayInspect {
		code = "name_servers_elsewhere"
		text = c.Inspector.LeadElsewhere(c.R.Context(), inspect.ReadServers(view, f.apex, f.servers, f.serverAddrs))
	}

	if text == "" || f.merge {
		return []importWarning{}
	}
	return []importWarning{{Warning: dryrun.NewWarning(code, dryrun.Subject{Zone: f.apex.String()}, text)}}
}

package admin

import (
	"encoding/binary"
	"fmt"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/eider-dns/eider/store/record"
)

// SOA values of new zones in seconds. The serial continues that of a deleted zone of the same name.
const (
	soaSerial  = 1
	soaRefresh = 3600
	soaRetry   = 900
	soaExpire  = 1209600
	soaMinimum = 300 // TTL of negative responses (RFC 2308 section 5)
)

// withAutoZone returns the ops of a line. If auto_zone is enabled and the name is outside all
// zones, the first op creates a zone. The state machine checks again whether a zone exists, so
// concurrent creation is safe.
func (c *Console) withAutoZone(op record.Op, view Reader) ([]record.Op, error) {
	if !c.AutoZone.Load() || op.Kind != record.OpAdd && op.Kind != record.OpReplaceRRset || len(op.Data) == 0 || view == nil {
		return []record.Op{op}, nil
	}
	if _, ok := view.ZoneOf(op.Owner); ok {
		return []record.Op{op}, nil
	}
	apex := registrableDomain(op.Owner)
	if apex == record.Root || apex.Labels() == 1 && lacksKnownTLD(apex) {
		return []record.Op{op}, nil // the root and unknown top-level domains are created explicitly only
	}
	data, err := DefaultZoneData(apex)
	if err != nil {
		return nil, err
	}
	ensure := record.Op{Kind: record.OpZoneEnsure, Zone: apex, Owner: op.Owner, TTL: DefaultTTL, Data: data}
	return []record.Op{ensure, op}, nil
}

// registrableDomain returns the domain below a public suffix, which is probably the apex of the
// zone. Without a public suffix, it returns name without wildcard labels.
func registrableDomain(name record.Name) record.Name {
	for name.Wildcard() {
		name = name.Parent()
	}
	text := strings.TrimSuffix(name.Lower().String(), ".")
	if strings.Contains(text, `\`) {
		return name.Lower()
	}
	apex, err := publicsuffix.EffectiveTLDPlusOne(text)
	if err != nil {
		return name.Lower()
	}
	out, err := record.ParseName(apex)
	if err != nil {
		return name.Lower()
	}
	return out
}

// DefaultZoneData returns the rdata of a new zone's SOA and NS records, with ns1 and hostmaster
// below its apex.
func DefaultZoneData(apex record.Name) ([][]byte, error) {
	return ZoneData(apex, "", "", nil)
}

// ZoneData returns the rdata that OpZoneCreate expects: the SOA, then the NS records. Empty
// arguments default to ns1 and hostmaster below apex.
func ZoneData(apex, mname, rname record.Name, ns []record.Name) ([][]byte, error) {
	var err error
	if mname == "" && len(ns) > 0 {
		mname = ns[0]
	}
	if mname == "" {
		if mname, err = nameBelow("ns1", apex); err != nil {
			return nil, err
		}
	}
	if rname == "" {
		if rname, err = nameBelow("hostmaster", apex); err != nil {
			return nil, err
		}
	}
	if len(ns) == 0 {
		ns = []record.Name{mname}
	}
	soa := append([]byte(mname), rname...)
	for _, n := range []uint32{soaSerial, soaRefresh, soaRetry, soaExpire, soaMinimum} {
		soa = binary.BigEndian.AppendUint32(soa, n)
	}
	data := [][]byte{soa}
	for _, n := range ns {
		data = append(data, []byte(n))
	}
	return data, nil
}

func nameBelow(label string, apex record.Name) (record.Name, error) {
	n := record.Name(string(rune(len(label))) + label + string(apex))
	if !n.Valid() {
		return "", fmt.Errorf("zone %s: the name of a name server in it would exceed %d bytes", apex, record.MaxName)
	}
	return n, nil
}

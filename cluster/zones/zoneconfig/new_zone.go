package zoneconfig

import (
	"encoding/binary"
	"fmt"

	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// DefaultTTL is the TTL in seconds of new RRsets and zones if the input contains none.
const DefaultTTL = 3600

// SOA values of new zones in seconds. The serial continues that of a deleted zone of the same name.
const (
	soaSerial  = 1
	soaRefresh = 3600
	soaRetry   = 900
	soaExpire  = 1209600
	soaMinimum = 300 // TTL of negative responses (RFC 2308 section 5)
)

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

// CreateZone returns the ops that create a zone with settings. op is the OpZoneCreate for a primary
// zone.
func CreateZone(op record.Op, settings []record.Op) []record.Op {
	ops := []record.Op{op}
	for _, s := range settings {
		if s.Type == record.ZoneSecondary && len(s.Data) == 1 {
			create := secondary.Create(op.Name, s.Data[0])
			create[0].Flags = op.Flags
			ops = append(create, ops[1:]...)
			continue
		}
		ops = append(ops, s)
	}
	return ops
}

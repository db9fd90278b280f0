package zonefile

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// Default SOA values. Times are in seconds: negative answers are cached for minutes (RFC 2308
// section 5), and a secondary serves the zone for two weeks without its primary (RFC 1912 section
// 2.2).
const (
	defaultSerial  = 1
	defaultRefresh = 7200
	defaultRetry   = 900
	defaultExpire  = 1209600
	defaultMinimum = 300
)

var soaNumbers = [5]uint32{defaultSerial, defaultRefresh, defaultRetry, defaultExpire, defaultMinimum}

// DefaultSOA returns SOA rdata with serial 1 and default timers. An empty mname means ns1.apex, and
// an empty rname hostmaster.apex. It returns nil if one of these names is too long.
func DefaultSOA(apex, mname, rname record.Name) []byte {
	if mname == "" {
		mname = child("ns1", apex)
	}
	if rname == "" {
		rname = child("hostmaster", apex)
	}
	if mname == "" || rname == "" {
		return nil
	}
	wire := append([]byte(mname), rname...)
	for _, v := range soaNumbers {
		wire = binary.BigEndian.AppendUint32(wire, v)
	}
	return wire
}

// DefaultNS returns ns1.apex as NS rdata, or nil if that name is too long.
func DefaultNS(apex record.Name) []byte {
	if ns := child("ns1", apex); ns != "" {
		return []byte(ns)
	}
	return nil
}

// child returns label.apex, or an empty name if that is too long.
func child(label string, apex record.Name) record.Name {
	if len(label)+1+len(apex) > record.MaxName {
		return ""
	}
	return record.Name(append([]byte{byte(len(label))}, label...)) + apex
}

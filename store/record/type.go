package record

import (
	"strconv"
	"strings"
)

// Type is an RR type (RFC 1035 section 3.2.2). All values except meta-types can be stored. Those
// without a constant here are opaque (RFC 3597).
type Type uint16

// The types that Eider treats specially. Package zonefile has the mnemonics of all others.
const (
	TypeA          Type = 1
	TypeNS         Type = 2
	TypeCNAME      Type = 5
	TypeSOA        Type = 6
	TypePTR        Type = 12
	TypeMX         Type = 15
	TypeTXT        Type = 16
	TypeAAAA       Type = 28
	TypeSRV        Type = 33
	TypeNAPTR      Type = 35
	TypeKX         Type = 36
	TypeDNAME      Type = 39
	TypeOPT        Type = 41
	TypeDS         Type = 43
	TypeRRSIG      Type = 46
	TypeNSEC       Type = 47
	TypeDNSKEY     Type = 48
	TypeDHCID      Type = 49
	TypeNSEC3      Type = 50
	TypeNSEC3PARAM Type = 51
	TypeCDS        Type = 59
	TypeCDNSKEY    Type = 60
	TypeZONEMD     Type = 63
	TypeSVCB       Type = 64
	TypeHTTPS      Type = 65
	TypeNXNAME     Type = 128 // RFC 9824
	TypePool       Type = 240 // specific to Eider and never sent (Pool)
	TypeAlias      Type = 241 // likewise
	TypeView       Type = 242 // likewise (InView)
	TypeTKEY       Type = 249
	TypeTSIG       Type = 250
	TypeIXFR       Type = 251
	TypeAXFR       Type = 252
	TypeMAILB      Type = 253
	TypeMAILA      Type = 254
	TypeANY        Type = 255
)

// Meta reports whether t may never be data: the QTYPEs and meta-TYPEs 128 to
// 255 (RFC 6895 section 3.1), OPT, and the reserved 0 and 65535.
func (t Type) Meta() bool {
	isReserved := t == 0 || t == 65535
	isInMetaRange := t >= 128 && t <= 255
	return isReserved || isInMetaRange || t == TypeOPT
}

// Local reports whether t is POOL, ALIAS or VIEW. These types are specific to Eider and never
// appear in DNS messages.
func (t Type) Local() bool { return t >= TypePool && t <= TypeView }

var typeNames = map[Type]string{
	TypeA: "A", TypeNS: "NS", TypeCNAME: "CNAME", TypeSOA: "SOA", TypePTR: "PTR", TypeMX: "MX",
	TypeTXT: "TXT", TypeAAAA: "AAAA", TypeSRV: "SRV", TypeNAPTR: "NAPTR", TypeKX: "KX",
	TypeDNAME: "DNAME", TypeOPT: "OPT", TypeDS: "DS", TypeRRSIG: "RRSIG", TypeNSEC: "NSEC",
	TypeDNSKEY: "DNSKEY", TypeNSEC3: "NSEC3", TypeNSEC3PARAM: "NSEC3PARAM", TypeCDS: "CDS",
	TypeCDNSKEY: "CDNSKEY", TypeZONEMD: "ZONEMD", TypeSVCB: "SVCB", TypeHTTPS: "HTTPS",
	TypeNXNAME: "NXNAME", TypePool: "POOL", TypeAlias: "ALIAS", TypeView: "VIEW", TypeTKEY: "TKEY",
	TypeTSIG: "TSIG", TypeIXFR: "IXFR", TypeAXFR: "AXFR",
	TypeMAILB: "MAILB", TypeMAILA: "MAILA", TypeANY: "ANY",
}

// String returns the mnemonic, or TYPEnnn (RFC 3597 section 5) for a type without a constant in
// this package.
func (t Type) String() string {
	if s, ok := typeNames[t]; ok {
		return s
	}
	return "TYPE" + strconv.Itoa(int(t))
}

// ParseType parses the output of String, in any case.
func ParseType(s string) (Type, bool) {
	up := strings.ToUpper(s)
	for t, name := range typeNames {
		if name == up {
			return t, true
		}
	}
	if n, ok := strings.CutPrefix(up, "TYPE"); ok {
		if v, err := strconv.ParseUint(n, 10, 16); err == nil {
			return Type(v), true
		}
	}
	return 0, false
}

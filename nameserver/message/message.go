// Package message implements the DNS message format (RFC 1035 section 4.1, RFC 6895): constants, a
// parser for queries and an encoder for replies. Neither allocates.
//
// It must not depend on sockets or the store.
package message

import (
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Sizes in bytes.
const (
	HeaderSize = 12
	MaxSize    = 65535
	MinUDP     = 512 // supported by every client over UDP (RFC 1035 section 2.3.4)
)

// Flags in the second 16 bits of the header.
const (
	FlagQR = 1 << 15
	FlagAA = 1 << 10
	FlagTC = 1 << 9
	FlagRD = 1 << 8
	FlagCD = 1 << 4 // RFC 4035 section 3.2.2
)

// Opcodes.
const (
	OpcodeQuery  = 0
	OpcodeNotify = 4 // RFC 1996
	OpcodeUpdate = 5 // RFC 2136
)

// Classes.
const (
	ClassIN   = 1
	ClassCH   = 3
	ClassNONE = 254
	ClassANY  = 255
)

// Rcodes.
const (
	NoError   = 0
	FormErr   = 1
	ServFail  = 2
	NXDomain  = 3
	NotImp    = 4
	Refused   = 5
	YXDomain  = 6
	YXRRset   = 7
	NXRRset   = 8
	NotAuth   = 9
	NotZone   = 10
	BadVers   = 16 // RFC 6891
	BadCookie = 23 // RFC 7873
)

// EDNS options.
const (
	OptionLease     = 2  // RFC 9664
	OptionNSID      = 3  // RFC 5001
	OptionSubnet    = 8  // RFC 7871
	OptionExpire    = 9  // RFC 7314
	OptionCookie    = 10 // RFC 7873
	OptionKeepalive = 11 // RFC 7828
	OptionPadding   = 12 // RFC 7830
	OptionEDE       = 15 // RFC 8914
	OptionVersion   = 19 // RFC 9660
)

// SkipName returns the end of the possibly compressed name at p[at:], or -1 if it is malformed.
func SkipName(p []byte, at int) int {
	for i := at; i < len(p) && i-at < record.MaxName; i += int(p[i]) + 1 {
		switch {
		case p[i] == 0:
			return i + 1
		case p[i] >= 0xc0: // a compression pointer of two bytes ends the name
			return i + 2
		case p[i] > record.MaxLabel:
			return -1
		}
	}
	return -1
}

var rcodeNames = [...]string{
	"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED", "YXDOMAIN", "YXRRSET", "NXRRSET", "NOTAUTH", "NOTZONE", "DSOTYPENI",
	BadVers: "BADVERS", BadCookie: "BADCOOKIE",
}

// RcodeName returns the mnemonic of an rcode, including extended ones (RFC 6895 section 2.3), or
// RCODEnnn.
func RcodeName(code uint16) string {
	if int(code) < len(rcodeNames) && rcodeNames[code] != "" {
		return rcodeNames[code]
	}
	return "RCODE" + strconv.Itoa(int(code))
}

// ParseRcode parses the output of RcodeName, in any case.
func ParseRcode(s string) (code uint16, ok bool) {
	s = strings.ToUpper(s)
	for i, name := range rcodeNames {
		if name == s && s != "" {
			return uint16(i), true
		}
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(s, "RCODE"), 10, 12)
	return uint16(n), err == nil && strings.HasPrefix(s, "RCODE")
}

package record

import (
	"encoding/binary"
	"time"
)

// RRSIGHeaderSize is the number of bytes before the signer's name in RRSIG rdata.
const RRSIGHeaderSize = 18

// RRSIG holds the fields before the signer's name in an RRSIG record (RFC 4034 section 3.1).
type RRSIG struct {
	Covered    Type
	Algorithm  uint8
	Labels     uint8
	TTL        uint32 // the original TTL of the RRset
	Expiration uint32 // see SignatureTime
	Inception  uint32
	KeyTag     uint16
}

// ParseRRSIG parses RRSIG rdata. ok is false if it is too short. All packages read signatures with
// it, except for the validator, which must not share a defect with the signer.
func ParseRRSIG(rdata []byte) (sig RRSIG, ok bool) {
	if len(rdata) < RRSIGHeaderSize {
		return RRSIG{}, false
	}

	return RRSIG{
		Covered:    Covered(rdata),
		Algorithm:  rdata[2],
		Labels:     rdata[3],
		TTL:        binary.BigEndian.Uint32(rdata[4:]),
		Expiration: binary.BigEndian.Uint32(rdata[8:]),
		Inception:  binary.BigEndian.Uint32(rdata[12:]),
		KeyTag:     binary.BigEndian.Uint16(rdata[16:]),
	}, true
}

// SignatureTime converts the expiration or the inception of a signature. These fields wrap around,
// so the result is the time that is closest to now (RFC 4034 section 3.1.5).
func SignatureTime(field uint32, now time.Time) time.Time {
	remaining := int32(field - uint32(now.Unix()))
	return time.Unix(now.Unix()+int64(remaining), 0).UTC()
}

package record

import "encoding/binary"

// AppendZoneKey appends the value of the setting ZoneKey: the DNSKEY rdata, which the state machine
// uses, and the private key in the signer's format. Keys of other signers have no private key.
func AppendZoneKey(dst, dnskey, private []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(dnskey)))
	return append(append(dst, dnskey...), private...)
}

// SplitZoneKey is the inverse of AppendZoneKey. The results share memory with value.
func SplitZoneKey(value []byte) (dnskey, private []byte, ok bool) {
	if len(value) < 2 {
		return nil, nil, false
	}
	n := 2 + int(binary.BigEndian.Uint16(value))
	if len(value) < n {
		return nil, nil, false
	}
	return value[2:n:n], value[n:], true
}

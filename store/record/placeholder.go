package record

import "bytes"

// PlaceholderSOA is the rdata of the SOA record of a secondary zone before its first transfer: the root
// as both names, and 0 as the serial and all timers. Any change of the zone's records replaces it.
const PlaceholderSOA = string(Root+Root) + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// IsPlaceholderSOA reports whether the rdata of an SOA record is PlaceholderSOA, apart from the MNAME
// and the serial.
func IsPlaceholderSOA(rdata []byte) bool {
	hasNoMinimum := bytes.HasSuffix(rdata, []byte{0, 0, 0, 0}) // spares most records the copy
	return hasNoMinimum && len(rdata) >= len(PlaceholderSOA) && bytes.HasSuffix(WithSerial(rdata, 0), []byte(PlaceholderSOA))
}

package record

import (
	"bytes"
	"strings"
)

// external-dns marks its records at NAME with a TXT record at TYPE-NAME. It never removes a marker
// without its record, and never changes a record without its marker.

// markerPrefixes are the starts of the first label of a marker, by the type that it marks.
var markerPrefixes = [...]struct {
	t      Type
	prefix string
}{
	{TypeA, "a-"},
	{TypeAAAA, "aaaa-"},
	{TypeCNAME, "cname-"},
	{TypeMX, "mx-"},
	{TypeNAPTR, "naptr-"},
	{TypeNS, "ns-"},
	{TypePTR, "ptr-"},
	{TypeSRV, "srv-"},
	{TypeTXT, "txt-"},
}

// IsMarkerText reports whether the rdata of a TXT record is a marker of external-dns.
func IsMarkerText(rdata []byte) bool { return bytes.Contains(rdata, []byte("heritage=external-dns")) }

// MarkedRRset returns the RRset that a marker of external-dns at a name in lower case would mark, or
// an empty name.
func MarkedRRset(name Name) (Name, Type) {
	for _, m := range markerPrefixes {
		if length := int(name[0]) - len(m.prefix); length > 0 && strings.HasPrefix(string(name[1:]), m.prefix) {
			return Name([]byte{byte(length)}) + name[1+len(m.prefix):], m.t
		}
	}
	return "", 0
}

// MarkerName returns the name at which external-dns would mark an RRset, or "".
func MarkerName(name Name, t Type) Name {
	for _, m := range markerPrefixes {
		if m.t != t {
			continue
		}
		if marker := Name([]byte{name[0] + byte(len(m.prefix))}) + Name(m.prefix) + name[1:]; marker.Valid() {
			return marker
		}
	}
	return ""
}

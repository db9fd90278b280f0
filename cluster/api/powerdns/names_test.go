package powerdns

import (
	"testing"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
)

// Names are formatted without the escapes of zone files, and can be parsed again.
func TestFormattedNamesRoundTrip(t *testing.T) {
	for _, text := range []string{
		"a@b.example.", `a\.b.example.`, `a\\b.example.`, `a"b;c(d)$.example.`, `a\032b.example.`, "@.example.", `\\\\@.`, ".",
	} {
		n, err := endpoint.ParseAbsoluteName("name", text)
		if err != nil || formatName(n) != text {
			t.Errorf("%s is formatted as %s: %v", text, formatName(n), err)
		}
		if id, err := endpoint.ParseZoneID(formatZoneID(n)); err != nil || id != n {
			t.Errorf("%s has the ID %s, which is parsed as %s: %v", text, formatZoneID(n), id, err)
		}
		data, err := parseContent(record.TypeCNAME, formatContent(record.TypeCNAME, []byte(n)))
		if err != nil || string(data) != string(n) {
			t.Errorf("%s as record data is formatted as %s, which is parsed as %q: %v",
				text, formatContent(record.TypeCNAME, []byte(n)), data, err)
		}
	}
}

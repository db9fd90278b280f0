package zonefile

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestTargetsOutsideTheZoneAreChecked(t *testing.T) {
	zone := record.MustName("example.org.")
	for target, want := range map[string]bool{
		"ns1.example.net.": false, "1a.example.net.": false, "192.0.2.1.": true, "fe80::1.": true,
		"https://example.net.": true, "example.net/path.": true, `admin\@example.net.`: true, `printer\@host._ipp._tcp.example.net.`: false,
	} {
		if got := LikelyMistake(zone, zone, record.TypeNS, []byte(record.MustName(target)), nil); (got != "") != want {
			t.Errorf("%s: got %q, want a mistake: %t", target, got, want)
		}
	}
}

func BenchmarkLikelyMistake(b *testing.B) {
	zone := record.MustName("test.")
	name := record.MustName("child.test.")
	target := []byte(record.MustName("ns1.example.net."))
	for b.Loop() {
		LikelyMistake(zone, name, record.TypeNS, target, nil)
	}
}

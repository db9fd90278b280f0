package restore

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestFormerAddrsAreThoseOfNoNode(t *testing.T) {
	parse := func(text string) (addrs []netip.AddrPort) {
		for field := range strings.FieldsSeq(text) {
			addrs = append(addrs, netip.MustParseAddrPort(field))
		}
		return addrs
	}
	saved := consensus.StoredMembers{
		IDs:         []string{"a", "b", "witness"},
		PublicAddrs: map[string][]netip.AddrPort{"a": parse("192.0.2.1:53 192.0.2.1:5353"), "b": parse("192.0.2.2:53")},
	}
	for current, want := range map[string]string{
		"192.0.2.2:53 192.0.2.1:53": "",
		"192.0.2.1:53":              "192.0.2.2 (b)",
		"192.0.2.9:53":              "192.0.2.1 (a), 192.0.2.2 (b)",
	} {
		if got := formerAddrs(saved, parse(current)); got != want {
			t.Errorf("nodes at %s: got %q, want %q", current, got, want)
		}
	}
}

package monitor

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestClientAddrs(t *testing.T) {
	for _, tt := range []struct{ rule, raft, host, listen, want, wantUpdate string }{
		{"addresses stay", "192.0.2.1:1", "", "192.0.2.9:53 [2001:db8::1]:54", "[192.0.2.9:53 [2001:db8::1]:54]", "[192.0.2.9]"},
		{"a wildcard is the host", "192.0.2.1:1", "192.0.2.1", "0.0.0.0:53 [::]:53", "[192.0.2.1:53]", "[192.0.2.1]"},
		{
			"a name has both families", "ns1:1", "::ffff:192.0.2.1 fd00::1", "0.0.0.0:53 [::]:54",
			"[192.0.2.1:53 [fd00::1]:54]", "[192.0.2.1]",
		},
		{"a wildcard of another family is unknown", "[fd00::1]:1", "fd00::1", "0.0.0.0:53", "[]", "[]"},
		{"other hosts cannot reach loopback", "ns1:1", "127.0.1.1", "0.0.0.0:53 [::1]:53 [fe80::1%e0]:53", "[]", "[]"},
		{"a cluster on loopback", "127.0.0.1:1", "127.0.0.1", "0.0.0.0:53", "[127.0.0.1:53]", "[]"},
		{"other addresses precede loopback", "127.0.0.1:1", "", "127.0.0.1:53 192.0.2.1:53", "[192.0.2.1:53]", "[192.0.2.1]"},
	} {
		n := NodeStatus{RaftAddr: tt.raft, QueryAddrs: strings.Fields(tt.listen)}
		var host []netip.Addr
		for text := range strings.FieldsSeq(tt.host) {
			host = append(host, netip.MustParseAddr(text))
		}
		got := fmt.Sprint(n.ClientAddrs(host...))
		gotUpdate := fmt.Sprint(n.UpdateAddrs(host...))
		if got != tt.want || gotUpdate != tt.wantUpdate {
			t.Errorf("%s: got %s and %s, want %s and %s", tt.rule, got, gotUpdate, tt.want, tt.wantUpdate)
		}
	}
}

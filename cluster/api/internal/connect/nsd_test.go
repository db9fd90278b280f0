package connect

import (
	"net/netip"
	"strings"
	"testing"
)

// NSD transfers first from the sender of a NOTIFY, and so avoids a failed node. It recognizes the
// sender only if request-xfr has no port, which it compares with the source port.
func TestNSDPrimariesOmitTheDefaultPort(t *testing.T) {
	for server, want := range map[string]string{"192.0.2.1:53": "192.0.2.1", "192.0.2.1:5353": "192.0.2.1@5353"} {
		c := configuration{Credential: "k", Servers: []netip.AddrPort{netip.MustParseAddrPort(server)}}
		if text, err := c.format("nsd"); err != nil || !strings.Contains(text, "request-xfr: "+want+" k\n") {
			t.Errorf("%s: want the primary %s: %v\n%s", server, want, err, text)
		}
	}
}

// NSD does not save its zones when it stops.
func TestNSDSavesItsZonesSoon(t *testing.T) {
	for _, template := range []string{"nsd", "nsd catalog"} {
		if text, err := new(configuration).format(template); err != nil || !strings.Contains(text, "server:\n  zonefiles-write: 10\n") {
			t.Errorf("%s: want a short zonefiles-write: %v\n%s", template, err, text)
		}
	}
}

// After a restore, the leader compares its zones with those of the secondary.
func TestNSDLetsItsKeyTransferTheZones(t *testing.T) {
	for _, template := range []string{"nsd", "nsd catalog"} {
		c := configuration{Credential: "k"}
		if text, err := c.format(template); err != nil || !strings.Contains(text, "provide-xfr: 0.0.0.0/0 k\n") {
			t.Errorf("%s: want provide-xfr for the key: %v\n%s", template, err, text)
		}
	}
}

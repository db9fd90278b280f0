package notify

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// releasedState has the zone "a.test." without a list of connections, as an earlier release leaves it.
type releasedState map[record.ZoneSetting][]byte

func (releasedState) Setting(record.Setting) []byte { return nil }
func (releasedState) FindZone(apex record.Name) (record.Zone, bool) {
	return record.Zone{Apex: apex}, true
}
func (s releasedState) ZoneSetting(_ record.Name, n record.ZoneSetting) []byte { return s[n] }

func TestSecondariesWithoutAnEntryAreRecognized(t *testing.T) {
	const defaultName = "knot-a-test-192-0-2-7"
	for _, tt := range []struct {
		rule, key, notify, feed string
		members, isConnected    bool
		lacks                   []string
	}{
		{rule: "a key for transfers is no secondary", key: "xfr"},
		{rule: "nor is one that is named after a server", key: "knot-a-test-xfr"},
		{rule: "with a target, it is one", key: "xfr", notify: "192.0.2.7%xfr", isConnected: true},
		{rule: "the default name shows a lost target", key: defaultName, isConnected: true, lacks: []string{partTarget}},
		{rule: "notify=off is intended", key: defaultName, notify: "off", isConnected: true},
		{rule: "a catalog has lost its target", key: "edge", feed: "notify", members: true, isConnected: true, lacks: []string{partTarget}},
		{rule: "a catalog without feed was set up by hand", key: "edge", notify: "192.0.2.7%edge", members: true},
	} {
		state := releasedState{record.ZoneFeed: []byte(tt.feed)}
		if setting, err := Parse(tt.notify); err == nil {
			state[record.ZoneNotify], _ = setting.Encode()
		}
		rule := access.Rule{Zone: record.MustName("a.test."), Allow: access.Transfer, Members: tt.members}
		rule.Key = record.MustName(tt.key + ".")

		got := Connections(state, []*access.Rule{&rule})
		if (len(got) == 1) != tt.isConnected || (len(got) == 1 && !slices.Equal(got[0].Lacks, tt.lacks)) {
			t.Errorf("%s: got %+v, want connected: %v, without %v", tt.rule, got, tt.isConnected, tt.lacks)
		}
	}
}

func TestDefaultKeysShowTheAddress(t *testing.T) {
	for name, want := range map[string]string{
		"nsd-a-test-192-0-2-7.":                 "[192.0.2.7:53]",
		"nsd-a-test-192-0-2-7-123456.":          "[192.0.2.7:53]",
		"bind-all-zones-192-0-2-7-5353-4f9aa5.": "[192.0.2.7:5353]",
		"knot-a-test-2001-db8-7-4f9aa5.":        "[]",
	} {
		c := Connection{Key: record.MustName(name), Zone: record.MustName("a.test.")}
		c.readDefaultKey()
		if got := fmt.Sprint(c.Addrs); got != want || c.Client == "" {
			t.Errorf("%s: got %s of %q, want %s", name, got, c.Client, want)
		}
	}
}

func TestNotifyTargetAloneDoesNotKeepAMovedZone(t *testing.T) {
	from, to := record.MustName("old.invalid."), record.MustName("new.invalid.")
	key := record.MustName("edge.")
	byHand := access.Rule{Zone: to, Allow: access.Transfer}
	byHand.Key = key
	addrs := []netip.AddrPort{netip.MustParseAddrPort("192.0.2.7:53")}
	for _, tt := range []struct {
		rule, notify string // of both catalogs
		connectedTo  []record.Name
		keyRules     []*access.Rule
		isWithdrawn  bool
	}{
		{"connected to the old catalog only", "192.0.2.7", []record.Name{from}, nil, true},
		{"the same, listed with its key", "192.0.2.7%edge", []record.Name{from}, nil, true},
		{"connected to both", "192.0.2.7", []record.Name{from, to}, nil, false},
		{"both set up by hand", "192.0.2.7", nil, nil, false},
		{"the new one set up by hand, with another key", "192.0.2.7%other", []record.Name{from}, nil, false},
		{"the new one set up by hand, with its key", "192.0.2.7%edge", []record.Name{from}, []*access.Rule{&byHand}, false},
	} {
		setting, err := Parse(tt.notify)
		if err != nil {
			t.Fatal(err)
		}
		state := releasedState{}
		state[record.ZoneNotify], _ = setting.Encode()

		var connections []Connection
		for _, catalog := range tt.connectedTo {
			connections = append(connections, Connection{Key: key, Zone: catalog, Members: true, Addrs: addrs, keyRules: tt.keyRules})
		}
		if got := Withdrawn(state, connections, from, to); (len(got) == 1) != tt.isWithdrawn {
			t.Errorf("%s: withdrawn from %q, want withdrawn: %v", tt.rule, got, tt.isWithdrawn)
		}
	}
}

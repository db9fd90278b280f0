package notify

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	tests := []struct {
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
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			state := releasedState{record.ZoneFeed: []byte(tt.feed)}
			if setting, err := Parse(tt.notify); err == nil {
				state[record.ZoneNotify], _ = setting.Encode()
			}
			rule := access.Rule{Zone: record.MustName("a.test."), Allow: access.Transfer, Members: tt.members}
			rule.Key = record.MustName(tt.key + ".")

			got := Connections(state, []*access.Rule{&rule})

			if !tt.isConnected {
				assert.Empty(t, got)
				return
			}
			require.Len(t, got, 1)
			assert.Equal(t, tt.lacks, got[0].Lacks)
		})
	}
}

func TestDefaultKeysShowTheAddress(t *testing.T) {
	tests := map[string]string{
		"nsd-a-test-192-0-2-7.":                 "[192.0.2.7:53]",
		"nsd-a-test-192-0-2-7-123456.":          "[192.0.2.7:53]",
		"bind-all-zones-192-0-2-7-5353-4f9aa5.": "[192.0.2.7:5353]",
		"knot-a-test-2001-db8-7-4f9aa5.":        "[]",
	}

	for name, want := range tests {
		t.Run(name, func(t *testing.T) {
			c := Connection{Key: record.MustName(name), Zone: record.MustName("a.test.")}

			c.readDefaultKey()

			assert.Equal(t, want, fmt.Sprint(c.Addrs))
			assert.NotEmpty(t, c.Client)
		})
	}
}

func TestNotifyTargetAloneDoesNotKeepAMovedZone(t *testing.T) {
	from := record.MustName("old.invalid.")
	to := record.MustName("new.invalid.")
	key := record.MustName("edge.")
	byHand := access.Rule{Zone: to, Allow: access.Transfer}
	byHand.Key = key
	addrs := []netip.AddrPort{netip.MustParseAddrPort("192.0.2.7:53")}

	tests := []struct {
		rule, notify string // of both catalogs
		connectedTo  []record.Name
		keyRules     []*access.Rule
		isWithdrawn  bool
	}{
		{rule: "connected to the old catalog only", notify: "192.0.2.7", connectedTo: []record.Name{from}, isWithdrawn: true},
		{rule: "the same, listed with its key", notify: "192.0.2.7%edge", connectedTo: []record.Name{from}, isWithdrawn: true},
		{rule: "connected to both", notify: "192.0.2.7", connectedTo: []record.Name{from, to}},
		{rule: "both set up by hand", notify: "192.0.2.7"},
		{rule: "the new one set up by hand, with another key", notify: "192.0.2.7%other", connectedTo: []record.Name{from}},
		{
			rule:        "the new one set up by hand, with its key",
			notify:      "192.0.2.7%edge",
			connectedTo: []record.Name{from},
			keyRules:    []*access.Rule{&byHand},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			setting, err := Parse(tt.notify)
			require.NoError(t, err)
			state := releasedState{}
			state[record.ZoneNotify], _ = setting.Encode()

			var connections []Connection
			for _, catalog := range tt.connectedTo {
				connections = append(connections, Connection{Key: key, Zone: catalog, Members: true, Addrs: addrs, keyRules: tt.keyRules})
			}

			withdrawn := Withdrawn(state, connections, from, to)

			if tt.isWithdrawn {
				assert.Len(t, withdrawn, 1)
			} else {
				assert.Empty(t, withdrawn)
			}
		})
	}
}

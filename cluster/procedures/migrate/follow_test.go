package migrate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

func TestZoneOfAViewIsHiddenFromNodesOutside(t *testing.T) {
	zone := &plan.Zone{Rules: []access.Rule{{Prefixes: prefixList("10.0.0.0/8"), Allow: access.Query, Hidden: true}}}

	assert.True(t, isHiddenFrom([]consensus.Member{{Address: "192.0.2.1:4321"}}, "", zone))
	assert.False(t, isHiddenFrom([]consensus.Member{{Address: "10.0.0.1:4321"}}, "", zone))
	assert.False(t, isHiddenFrom([]consensus.Member{{Address: "ns1.test:4321"}}, "", zone))
}

func TestOnlyChangesOfUsersKeepAZoneFromFollowing(t *testing.T) {
	generated := new(draft.RecordSet)
	generated.Add(record.MustName("child.z.test"), record.TypeDS, []byte{0, 1, 13, 99, 0xAB})
	sumWith := func(line string) uint64 {
		text := "@ 60 SOA ns h 1 2 3 4 5\nchild 60 NS ns\n" + line + "\n"
		content, err := readUnsigned(zoneload.TextSource("z", record.MustName("z.test"), strings.NewReader(text)))
		require.NoError(t, err)
		return sumRecords(content, generated)
	}

	unchanged := sumWith("")

	assert.Equal(t, unchanged, sumWith("child 60 NS ns"), "a duplicate")
	assert.Equal(t, unchanged, sumWith("child 60 DS 1 13 99 AB"), "a generated record")
	assert.NotEqual(t, unchanged, sumWith("child 60 DS 2 13 99 AB"), "a record of a user")
}

func TestZoneFollowsOnlyIfNoNodeIsInALostView(t *testing.T) {
	tests := []struct {
		name, node, old string
		mayGetIt        bool
	}{
		{name: "outside of the view", node: "192.0.2.2:4321", old: "192.0.2.1"},
		{name: "in the view", node: "10.0.0.2:4321", old: "192.0.2.1", mayGetIt: true},
		{name: "with a key", node: "192.0.2.2:4321", old: "192.0.2.1%k", mayGetIt: true},
		{name: "from an unknown address", node: "127.0.0.1:4321", old: "192.0.2.1", mayGetIt: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			zone := task{zone: &plan.Zone{LostClients: plan.Addresses(prefixList("10.0.0.0/8")...)}}
			old, err := secondary.ParsePrimary(tt.old)
			require.NoError(t, err)

			assert.Equal(t, tt.mayGetIt, zone.mayGetLostVersion([]consensus.Member{{Address: tt.node}}, old))
		})
	}
}

func TestOnlyRecordsThatATransferLacksAreUnserved(t *testing.T) {
	read := func(text string) *draft.Content {
		content, err := readUnsigned(zoneload.TextSource("z", record.MustName("z.test"), strings.NewReader(text)))
		require.NoError(t, err)
		return content
	}

	earlier := read("@ 60 SOA ns h 1 2 3 4 5\n@ 60 NS NS\n")
	later := read("@ 60 SOA ns h 1 2 3 4 6\n@ 60 NS ns\nnew 60 A 192.0.2.1\n")

	assert.True(t, lacksRecords(earlier, later))
	assert.False(t, lacksRecords(later, earlier))
}

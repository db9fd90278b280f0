package api_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// changesOf returns the history of zone.test since it was loaded, oldest first.
func (s *sharedZone) changesOf(node *eidertest.Node) (changes []history.ChangeEntry) {
	body, err := node.Fetch("/v1/changes?zone=zone.test&diff=1&limit=1000000", eidertest.Patience)
	require.NoError(s.t, err)
	for dec := json.NewDecoder(bytes.NewReader(body)); dec.More(); {
		var change history.ChangeEntry
		require.NoError(s.t, dec.Decode(&change))
		if change.Zone != "" && !change.Start {
			changes = append(changes, change)
		}
	}
	slices.Reverse(changes)
	return changes
}

// checkHistory replays all changes. Only the system that added a record, or the end of its lease,
// may remove it; a key may only add to names without records of others.
func (s *sharedZone) checkHistory(initial []string, systems []*zoneSystem) {
	t := s.t
	names := map[string]map[string]string{} // the writer of each record, by name and key
	add := func(key, writer string) {
		name, _, _ := strings.Cut(key, " ")
		if names[name] == nil {
			names[name] = map[string]string{}
		}
		names[name][key] = writer
	}

	for _, key := range initial {
		add(key, "the zone file")
	}
	counts := map[string]int{}

	for _, change := range s.changesOf(s.cluster.Nodes[0]) {
		writer := string(change.OwnerID)
		network := 0
		if i := slices.IndexFunc(systems, func(z *zoneSystem) bool { return z.owner == writer }); i >= 0 {
			network = systems[i].network
		} else {
			writer = change.By
			assert.Equal(t, leases.Author, writer, "index %d: unknown writer: %+v", change.Index, change)
		}

		counts[writer]++
		for _, line := range change.Changes {
			key := recordKey(line.Name, line.Type, line.RData)
			previous := names[line.Name][key]
			switch {
			case line.Type == "SOA":
			case line.Sign == "-":
				if writer == leases.Author {
					s.checkLeaseEnd(line.Name, change.Time)
				} else {
					assert.Equal(t, previous, writer, "index %d: another system removed %s", change.Index, key)
				}
				delete(names[line.Name], key)

			default:
				if line.Type == "A" {
					isOwnAddress := strings.HasPrefix(line.RData, fmt.Sprintf("10.%d.", network))
					assert.True(t, isOwnAddress, "index %d: %s added %s of another system", change.Index, writer, key)
				}
				for other, otherWriter := range names[line.Name] {
					assert.Equal(t, writer, otherWriter, "index %d: %s was added next to %s", change.Index, key, other)
				}
				add(key, writer)
			}
		}
	}

	var replayed []string
	for _, records := range names {
		for key := range records {
			replayed = append(replayed, key)
		}
	}

	slices.Sort(replayed)
	assert.Equal(t, replayed, s.records(s.cluster.Nodes[0], "zone.test."), "the history is incomplete")

	for _, system := range systems {
		assert.NotZero(t, counts[system.owner], "%s changed nothing", system.owner)
		t.Logf("%s: %d changes; %d steps, of which %d failed", system.owner, counts[system.owner], system.steps, system.failures)
	}

	t.Logf("%s: %d changes", leases.Author, counts[leases.Author])
}

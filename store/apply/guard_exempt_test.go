package apply_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var (
	dhcpWriter         = record.Writer{ID: "key:dhcp", Lease: 100, Start: 1000}
	unownedLeaseWriter = record.Writer{Lease: 100, Start: 1000}
)

// guardedOffice returns a zone with its NS RRset, the servers srv0 to srv8, and 40 names from pc0 on, which a
// writer has added with the step add. Without these, its guard allows two removals.
func guardedOffice(t *testing.T, level uint16, w record.Writer, add string) *storetest.Store {
	s := storetest.NewAt(t, level)
	text := "$ORIGIN example.org.\n$TTL 60\n@ SOA ns.test. admin 1 1 1 1 1\n@ NS ns.test.\n"
	for i := range 9 {
		text += fmt.Sprintf("srv%d A 192.0.2.1\n", i)
	}
	s.LoadText(text)

	require.Equal(t, 40, countAccepted(t, s, w, add, 40))
	s.Must(guard(ownedApex, 30))
	return s
}

// countAccepted applies a step for each number below n, and returns the number of those that have changed the zone.
func countAccepted(t *testing.T, s *storetest.Store, w record.Writer, step string, n int) (accepted int) {
	for i := range n {
		if applyAs(s, w, ownerOps(t, fmt.Sprintf(step, i))).Status == record.OK {
			accepted++
		}
	}
	return accepted
}

func TestOwnedLeasesCountNeitherAsRemovedNorAsRemaining(t *testing.T) {
	const addAddress, addPool = "add pc%d 60 A 192.0.2.9", "add pc%d 60 POOL 192.0.2.9"
	tests := []struct {
		rule    string
		level   uint16
		writer  record.Writer
		add     string
		clients int // accepted removals of the 40 names
		servers int // accepted removals of the 9 servers, while these names are present
		later   int // the same after they have left
	}{
		{rule: "owner and lease", level: record.Level14, writer: dhcpWriter, add: addAddress, clients: 40, servers: 2, later: 2},
		{rule: "addresses of a pool", level: record.Level14, writer: dhcpWriter, add: addPool, clients: 40, servers: 2, later: 2},
		{rule: "only a lease", level: record.Level14, writer: unownedLeaseWriter, add: addAddress, clients: 14, servers: 9},
		{rule: "only an owner", level: record.Level14, writer: record.Writer{ID: "git"}, add: addAddress, clients: 14, servers: 9},
		{rule: "as in release 1.5.0", level: record.Level13, writer: dhcpWriter, add: addAddress, clients: 14, servers: 9},
	}
	for _, test := range tests {
		t.Run(test.rule, func(t *testing.T) {
			present := guardedOffice(t, test.level, test.writer, test.add)
			assert.Equal(t, test.servers, countAccepted(t, present, record.Writer{}, "clear srv%d", 9), "servers beside the clients")

			leaving := guardedOffice(t, test.level, test.writer, test.add)
			assert.Equal(t, test.clients, countAccepted(t, leaving, test.writer, "clear pc%d", 40), "clients")
			assert.Equal(t, test.later, countAccepted(t, leaving, record.Writer{}, "clear srv%d", 9), "servers after the clients")
		})
	}
}

func TestOwnedLeaseThatReplacesPermanentRecordCountsAsRemoval(t *testing.T) {
	s := guardedOffice(t, record.Level14, dhcpWriter, "add pc%d 60 A 192.0.2.9")

	assert.Equal(t, 2, countAccepted(t, s, dhcpWriter, "replace srv%d 60 A 192.0.2.2", 9))
}

func TestRRsetWithOneUnownedLeaseCountsForGuard(t *testing.T) {
	s := guardedOffice(t, record.Level14, dhcpWriter, "add pc%d 60 A 192.0.2.9")
	require.Equal(t, 40, countAccepted(t, s, unownedLeaseWriter, "add pc%d 60 A 192.0.2.10", 40))

	assert.Equal(t, 9, countAccepted(t, s, record.Writer{}, "clear srv%d", 9))
}

func TestLoadBesideOwnedLeasesCannotRemoveAllServers(t *testing.T) {
	s := guardedOffice(t, record.Level14, dhcpWriter, "add pc%d 60 A 192.0.2.9")
	var clients []string
	for i := range 40 {
		clients = append(clients, fmt.Sprintf("pc%d 60 A 192.0.2.9", i))
	}

	assert.Equal(t, record.CauseGuard, applyAs(s, record.Writer{}, loadOps(t, 1, clients...)).Cause)
}

// The second removal stores a bound of the remaining RRsets. It would allow a third one.
func TestGuardCountsAgainWhenLeasesBecomeExempt(t *testing.T) {
	tests := []struct {
		rule   string
		level  uint16
		writer record.Writer
		exempt func(*testing.T, *storetest.Store)
	}{
		{
			rule: "by the upgrade", level: record.Level13, writer: dhcpWriter,
			exempt: func(_ *testing.T, s *storetest.Store) { s.RaiseLevel(record.Level14) },
		},
		{
			rule: "by getting an owner", level: record.Level14, writer: unownedLeaseWriter,
			exempt: func(t *testing.T, s *storetest.Store) {
				require.Equal(t, 40, countAccepted(t, s, dhcpWriter, "replace pc%d 60 A 192.0.2.10", 40))
			},
		},
	}
	for _, test := range tests {
		t.Run(test.rule, func(t *testing.T) {
			s := guardedOffice(t, test.level, test.writer, "add pc%d 60 A 192.0.2.9")
			require.Equal(t, 2, countAccepted(t, s, record.Writer{}, "clear srv%d", 2))

			test.exempt(t, s)

			assert.Equal(t, record.CauseGuard, applyAs(s, record.Writer{}, ownerOps(t, "clear srv2")).Cause)
		})
	}
}

// Release 1.5.0 refuses this change, so nodes would diverge during an upgrade if it were accepted.
func TestLastSignatureOfARequiredRRsetIsGuardedInAZoneWithOwners(t *testing.T) {
	const signature = "www.example.org. 60 RRSIG A 13 3 60 20300101000000 20200101000000 1 example.org. AAAA"
	s := guardedOffice(t, record.Level13, dhcpWriter, "add pc%d 60 A 192.0.2.9")
	s.Must(storetest.Add(t, "www.example.org. 60 A 192.0.2.2")...)
	s.Must(guard(ownedApex, 0, "www A"))
	require.Equal(t, record.OK, applyAs(s, record.Writer{}, ownerOps(t, "clear www A; force")).Status)
	s.Must(storetest.Add(t, signature)...)

	result := applyAs(s, record.Writer{}, ownerOps(t, "clear www RRSIG"))

	assert.Equal(t, record.CauseGuard, result.Cause)
}

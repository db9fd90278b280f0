package failover

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

// nameRig is a leader with a store and a virtual clock. The members 1, 2 and 3 have the addresses
// 192.0.2.1 to 192.0.2.3, and all.z.test follows them.
type nameRig struct {
	t      *testing.T
	store  *storetest.Store
	keeper *NameKeeper
	state  *keeperState
	now    time.Time

	public    map[string][]netip.AddrPort
	failing   string // IDs of the members that do not work
	proposals int
	refusal   error
}

const allNodes = "1 2 3"

func newNameRig(t *testing.T) *nameRig {
	r := &nameRig{t: t, store: storetest.New(t), now: time.Unix(1e9, 0), public: map[string][]netip.AddrPort{}}
	r.store.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns h 1 1 1 1 1\n@ NS ns\n")
	for id := range strings.FieldsSeq(allNodes) {
		r.setAddress(id, "192.0.2."+id)
		r.add(record.OwnerNodes, "all.z.test. 20 A 192.0.2."+id)
	}

	r.keeper = &NameKeeper{
		View:        func() view.Reader { return r.store.View() },
		PublicAddrs: func() map[string][]netip.AddrPort { return r.public },
		Works:       func(_ context.Context, id string) bool { return !strings.Contains(r.failing, id) },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			r.proposals++
			return r.store.Apply(changes...), nil
		},
	}
	r.elect()
	return r
}

func (r *nameRig) elect() { r.state = r.keeper.newState() }

func (r *nameRig) setAddress(id, address string) {
	r.public[id] = []netip.AddrPort{netip.AddrPortFrom(netip.MustParseAddr(address), 53)}
}

func (r *nameRig) add(owner record.OwnerID, text string) {
	c := record.Change{Ops: storetest.Add(r.t, text)}
	c.SetWriter(record.Writer{ID: owner})
	r.store.Must(c.Ops...)
}

// run polls the members for a number of seconds, during which some of them fail.
func (r *nameRig) run(seconds int, failing string) {
	r.failing = failing
	for range seconds {
		r.now = r.now.Add(time.Second)
		r.state.nextSearch = time.Time{} // it depends on the real duration of the last search
		if err := r.state.update(r.t.Context(), r.now); err != nil {
			r.refusal = err
		}
	}
}

func (r *nameRig) rrset(label string, t record.Type) record.RRset {
	v := r.store.View()
	name := record.MustName(label + ".z.test.")
	zone, _ := v.ZoneOf(name)
	return draft.RRsetIn(v, zone.ID, name, t)
}

// addresses returns the last byte of each address of a name.
func (r *nameRig) addresses(label string) string {
	var all []string
	for _, data := range append(r.rrset(label, record.TypeA).Data, r.rrset(label, record.TypeAAAA).Data...) {
		all = append(all, fmt.Sprint(data[len(data)-1]))
	}
	return strings.Join(all, " ")
}

func (r *nameRig) want(when, addresses string) {
	r.t.Helper()
	got := r.addresses("all")
	assert.Equal(r.t, addresses, got, "%s: the name has the addresses %q, want %q", when, got, addresses)
}

// secondsUntil runs until the name has certain addresses.
func (r *nameRig) secondsUntil(addresses, failing string) (seconds int) {
	r.t.Helper()
	for ; r.addresses("all") != addresses; seconds++ {
		require.LessOrEqual(r.t, seconds, 3600)
		r.run(1, failing)
	}
	return seconds
}

func TestFailedNodeLeavesInTimeAndReturnsLaterIfItFlaps(t *testing.T) {
	r := newNameRig(t)
	var returns []int
	for range 8 {
		assert.LessOrEqual(t, r.secondsUntil("1 3", "2"), 25)
		returns = append(returns, r.secondsUntil(allNodes, "")-1)
	}

	r.run(3600, "")
	r.secondsUntil("1 3", "2")
	returns = append(returns, r.secondsUntil(allNodes, "")-1)

	assert.Equal(t, []int{10, 20, 40, 80, 160, 320, 600, 600, 10}, returns)
}

func TestElectionsAndShortRestartsChangeNothing(t *testing.T) {
	r := newNameRig(t)
	for id := range strings.FieldsSeq(allNodes) {
		r.run(18, id)
		r.run(1, "")
		r.elect()
		r.run(3, "123")
		r.run(30, "")
	}
	assert.Zero(t, r.proposals)

	r.run(30, "2")
	r.elect()
	r.run(5, "")
	r.run(60, "2")
	assert.Equal(t, 1, r.proposals, "%d proposals, want only the removal: a new leader must not list the node again", r.proposals)
}

func TestNameIsNeverEmpty(t *testing.T) {
	r := newNameRig(t)
	r.run(60, "123")
	r.want("all nodes fail", allNodes)
	r.run(1, "13")
	r.want("a node has just returned", "2")

	clear(r.public)
	r.run(60, "")
	r.want("no address is known", "2")
}

func TestNameFollowsMembers(t *testing.T) {
	r := newNameRig(t)
	r.run(30, "")
	r.setAddress("2", "2001:db8::16")
	delete(r.public, "3")
	r.run(1, "")
	r.want("a node has moved, and one has left", "1 22")

	r.setAddress("4", "192.0.2.4")
	r.run(60, "4")
	r.want("a new node does not work yet", "1 22")
	r.run(11, "")
	r.want("the new node works", "1 4 22")

	r.setAddress("5", "192.0.2.4")
	r.run(60, "42")
	r.want("another node has the address of a failed one", "1 4")
}

func TestAddressesOfOthersStay(t *testing.T) {
	r := newNameRig(t)
	r.add("", "all.z.test. 20 A 192.0.2.99")
	r.add("git", "all.z.test. 20 A 192.0.2.4")
	leased := record.Change{Ops: storetest.Add(t, "all.z.test. 20 A 192.0.2.5")}
	leased.SetWriter(record.Writer{Lease: 3600})
	r.store.Must(leased.Ops...)
	r.setAddress("4", "192.0.2.4")
	r.setAddress("5", "192.0.2.5")
	r.run(30, "")
	r.run(30, "25")
	r.want("two nodes fail", "1 3 4 5 99")
	assert.Equal(t, 1, r.proposals)
	assert.NoError(t, r.refusal)
}

func TestAddressOfANodeFromAZoneFileStillFollowsIt(t *testing.T) {
	r := newNameRig(t)
	r.run(30, "2")
	r.add("", "all.z.test. 20 A 192.0.2.2")
	r.run(1, "2")
	r.want("a file has the address of the failed node", "1 3")

	r.setAddress("4", "192.0.2.4")
	r.add("", "all.z.test. 20 A 192.0.2.4")
	before := r.proposals
	r.run(9, "2")
	got := r.proposals - before
	assert.Equal(t, 1, got, "%d proposals, want one that adopts the address of the new node", got)

	delete(r.public, "4")
	r.run(1, "2")
	r.want("the new node has been removed", "1 3")
}

func TestAnotherOwnerCannotKeepAFailedNode(t *testing.T) {
	r := newNameRig(t)
	r.run(30, "2")
	r.add("git", "all.z.test. 20 A 192.0.2.2")
	r.add("git", "all.z.test. 20 A 192.0.2.99")
	r.run(1, "2")
	r.want("a sync has added the failed node and another host", "1 3 99")

	r.setAddress("4", "192.0.2.4")
	r.setAddress("5", "192.0.2.4")
	r.add("git", "all.z.test. 20 A 192.0.2.4")
	r.run(30, "4")
	r.want("a working node shares the address of a failed one", "1 2 3 4 99")
	r.run(30, "45")
	r.want("both have failed", "1 2 3 99")
	r.run(30, "")
	r.want("both have returned", "1 2 3 4 99")
	assert.NoError(t, r.refusal)
}

func TestNodeThatKeepsCrashingLeaves(t *testing.T) {
	r := newNameRig(t)
	for range 10 {
		r.run(15, "2")
		r.run(2, "")
		r.run(15, "2")
		r.run(11, "")
	}
	assert.Zero(t, r.proposals, "%d proposals, want none for pairs of restarts", r.proposals)

	for range 6 {
		r.run(8, "2")
		r.run(2, "")
	}
	r.want("the node has worked for 2 of every 10 seconds", "1 3")
}

func TestOnlyTheHTTPSNameFollowsWithItsOwner(t *testing.T) {
	r := newNameRig(t)
	settings, err := replicated.Change(r.store.View(), map[string]string{"https.name": "dns.z.test"}, nil)
	require.NoError(t, err)
	r.store.Must(settings.Ops...)
	r.add(record.OwnerHTTPS, "dns.z.test. 300 A 192.0.2.2")
	r.add(record.OwnerHTTPS, "www.z.test. 300 A 192.0.2.2")

	r.run(1, "")
	ttl := r.rrset("dns", record.TypeA).TTL
	assert.LessOrEqual(t, ttl, uint32(30), "the addresses of an earlier release have the TTL %d, want at most 30", ttl)

	r.run(30, "2")
	for label, want := range map[string]string{"dns": "1 3", "www": "2"} {
		follows := monitor.FollowsNodes(r.store.View(), record.MustName(label+".z.test."))
		got := r.addresses(label)
		assert.Equal(t, want, got)
		assert.Equal(t, label == "dns", follows)
	}
}

func TestRefusedChangeIsReportedAndPaused(t *testing.T) {
	r := newNameRig(t)
	r.keeper.Propose = func(context.Context, []record.Change) ([]record.Result, error) {
		r.proposals++
		return []record.Result{{Status: record.Refused, Cause: record.CauseGuard, Reason: "a guard"}}, nil
	}
	r.run(100, "2")
	assert.Equal(t, 2, r.proposals)
	assert.Contains(t, fmt.Sprint(r.refusal), "all.z.test.: a guard")
}

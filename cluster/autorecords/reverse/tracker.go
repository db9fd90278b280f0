package reverse

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// The tracker finds out which automatic PTR records to check. A forward zone has A and AAAA records,
// and a reverse zone has the PTR records for their addresses. If www.example.com. gets the address
// 192.0.2.1, the tracker adds that host to the index, and queues the address for each reverse zone
// with automatic PTR records that contains it. A task only says where to look, not what to change.

// task is an address whose PTR record in a zone may be outdated.
type task struct {
	zone *zone
	addr netip.Addr
}

// tracker compares consecutive views of the store. It keeps the index of addresses current, and
// derives tasks from the differences. The zero tracker has seen no view.
type tracker struct {
	version uint64 // View.Reverses when zones was read
	started bool
	zones   zoneSet

	// The following fields are zero unless a zone has automatic PTR records.
	view         *store.View
	restrictions *access.QueryRestrictions
	index        addressIndex // only the addresses that zones covers
	tasks        []task       // a stack, so that a backlog does not delay new changes; may have duplicates

	// mailServers is the number of MX records in forward zones without Exclude, by their target in
	// lower case.
	mailServers map[record.Name]int

	// written lists the edits that were applied after view. The next difference does not show
	// those that another writer has reverted in the meantime.
	written []task
}

// advance moves to a later view, which must be resident. restrictions are its access rules for queries.
func (t *tracker) advance(v *store.View, restrictions *access.QueryRestrictions) {
	before := t.view
	backlog := len(t.tasks) // the tasks from earlier views, which keep their order

	settingsChanged := !t.started || v.Reverses() != t.version
	if settingsChanged {
		t.started = true
		t.version = v.Reverses()
		t.zones = readZones(v, t.zones)
	}
	if len(t.zones.byApex) == 0 {
		*t = tracker{version: t.version, started: true}
		return
	}
	if v == before {
		return
	}

	checkAll := settingsChanged || restrictions != t.restrictions || v.Catalogs() != before.Catalogs()
	t.view = v
	t.restrictions = restrictions
	t.tasks = append(t.tasks, t.written...)
	t.written = nil

	whole := map[*zone]bool{} // zones to check completely
	if settingsChanged {      // other addresses or MX records may count now
		t.rebuildIndex()
	} else {
		t.compare(before, whole)
	}
	if checkAll {
		for _, z := range t.zones.byApex {
			whole[z] = true
		}
		t.tasks = nil
		backlog = 0
	}

	t.queueZones(whole)
	slices.SortFunc(t.tasks[backlog:], func(a, b task) int { // the lowest address is taken first
		return cmp.Or(cmp.Compare(b.zone.apex, a.zone.apex), b.addr.Compare(a.addr))
	})
	t.tasks = t.tasks[:backlog+len(slices.Compact(t.tasks[backlog:]))]
}

// rebuildIndex reads the addresses and MX records of all forward zones, and queues the addresses.
func (t *tracker) rebuildIndex() {
	t.index = addressIndex{}
	t.mailServers = map[record.Name]int{}
	for z := range t.view.Zones() {
		if !z.Apex.IsReverse() {
			t.compareForward(t.view, z.Apex.Lower(), 0, z.ID)
		}
	}
}

// compare processes the differences to an earlier view. It adds the zones that need a complete
// check to whole.
func (t *tracker) compare(before *store.View, whole map[*zone]bool) {
	t.view.EachZoneSince(before, func(z record.Zone, exists bool) {
		apex := z.Apex.Lower()
		old, existed := before.FindZone(apex)
		if !exists {
			z.ID = 0
		}

		if !apex.IsReverse() {
			t.compareForward(before, apex, old.ID, z.ID)
			if exists != existed {
				t.queueHiddenBy(apex)
			}
			if existed && draft.IsSkipped(before, old) { // the index lacks the hosts whose records were kept for it
				for _, managed := range t.zones.byApex {
					whole[managed] = true
				}
			}
			return
		}

		for parent := range t.zones.enclosing(apex) {
			if exists != existed {
				whole[parent] = true
			}
		}
		if managed := t.zones.byApex[apex]; managed != nil && (old.ID != z.ID || !t.compareReverse(before, managed, z.ID)) {
			whole[managed] = true
		}
	})

	for key := range t.view.ChangedAnnotations(before, record.TypePTR) {
		name := nameOfKey(key)
		for z := range t.zones.enclosing(name) {
			t.queueName(z, name)
		}
	}
}

// compareForward updates the index and queues tasks for the differences between two versions of a
// forward zone. An ID of 0 stands for a version without records.
func (t *tracker) compareForward(before *store.View, apex record.Name, oldID, newID uint32) {
	removed := removals{}
	for c := range t.view.ChangedSets(before, oldID, newID) {
		switch {
		case c.Type.Address():
			t.compareAddresses(apex, &c, removed)
		case c.Type == record.TypeMX:
			t.compareMailServers(before, apex, &c)
		case oldID == 0 || newID == 0: // all its addresses have changed
		case isCut(&c):
			t.queueBelow(newID, nameOfKey(c.Key))
		case c.Type.IsAddressSource():
			t.queueAddresses(t.view.Get(newID, c.Key, record.TypeA))
			t.queueAddresses(t.view.Get(newID, c.Key, record.TypeAAAA))
		}
	}
	t.index.remove(removed)
}

// compareAddresses processes the change of an A or AAAA RRset.
func (t *tracker) compareAddresses(apex record.Name, c *store.SetChange, removed removals) {
	old := map[netip.Addr]bool{}
	for addr := range addressesIn(c.Old) {
		old[addr] = true
	}

	for addr := range addressesIn(c.New) {
		if !old[addr] && t.zones.covers(addr) {
			t.index[addr] = append(t.index[addr], host{nameOfKey(c.Key), apex})
		}
		if !old[addr] || c.Old.TTL() != c.New.TTL() {
			t.queueAddress(addr)
		}
		delete(old, addr)
	}

	// The addresses that remain in old were removed.
	for addr := range old {
		if t.index[addr] != nil {
			removed.add(addr, host{nameOfKey(c.Key), apex})
			t.queueAddress(addr)
		}
	}
}

// compareReverse processes the changes of a reverse zone. It returns false if the whole zone needs
// a check.
func (t *tracker) compareReverse(before *store.View, z *zone, id uint32) bool {
	for c := range t.view.ChangedSets(before, id, id) {
		if isCut(&c) {
			return false
		}
		t.queueName(z, nameOfKey(c.Key))
	}
	return true
}

// isCut reports whether a change adds or removes a delegation or a DNAME.
func isCut(c *store.SetChange) bool {
	return (c.Type == record.TypeNS || c.Type == record.TypeDNAME) && (c.Old == nil) != (c.New == nil)
}

// queueHiddenBy queues the addresses that other zones store at or below the apex of a zone.
func (t *tracker) queueHiddenBy(apex record.Name) {
	for name := apex; name != record.Root; {
		name = name.Parent()
		if parent, ok := t.view.FindZone(name); ok {
			t.queueBelow(parent.ID, apex)
		}
	}
}

// queueBelow queues the addresses at and below a name in the zone with that ID.
func (t *tracker) queueBelow(id uint32, name record.Name) {
	for set := range t.view.RRsets(id, name) {
		if !set.Name.In(name) {
			return
		}
		if set.Type.Address() {
			t.queueAddresses(t.view.Get(id, set.Name.Key(), set.Type))
		}
	}
}

// queueZones queues every address of the zones that has a host or an automatic record.
func (t *tracker) queueZones(zones map[*zone]bool) {
	if len(zones) == 0 {
		return
	}

	for addr := range t.index {
		for z := range t.zones.containing(addr) {
			if zones[z] {
				t.tasks = append(t.tasks, task{z, addr})
			}
		}
	}

	for z := range zones {
		for set := range t.view.Ownerships(z.apex, "") {
			if addr, ok := z.addressOf(set.Name); ok && t.index[addr] == nil {
				t.tasks = append(t.tasks, task{z, addr})
			}
		}
	}
}

func (t *tracker) queueAddresses(set record.Set) {
	for addr := range addressesIn(set) {
		t.queueAddress(addr)
	}
}

func (t *tracker) queueAddress(addr netip.Addr) {
	for z := range t.zones.containing(addr) {
		t.tasks = append(t.tasks, task{z, addr})
	}
}

func (t *tracker) queueName(z *zone, name record.Name) {
	if addr, ok := z.addressOf(name); ok {
		t.tasks = append(t.tasks, task{z, addr})
	}
}

func nameOfKey(key []byte) record.Name {
	name, _ := record.NameFromKey(key) // checked when it was stored
	return name
}

// host is a name with an A or AAAA record, and the apex of the zone that stores the record. Both
// are in lower case.
type host struct{ name, zone record.Name }

// addressIndex lists the hosts of each address, in no particular order.
type addressIndex map[netip.Addr][]host

// removals collects the hosts to remove from an addressIndex, so that the list of an address with
// many hosts is only read once.
type removals map[netip.Addr]map[host]bool

func (r removals) add(addr netip.Addr, h host) {
	if r[addr] == nil {
		r[addr] = map[host]bool{}
	}
	r[addr][h] = true
}

func (idx addressIndex) remove(r removals) {
	for addr, removed := range r {
		idx[addr] = slices.DeleteFunc(idx[addr], func(h host) bool { return removed[h] })
		if len(idx[addr]) == 0 {
			delete(idx, addr)
		}
	}
}

// addressesIn iterates over the addresses of an A or AAAA RRset, which may be nil. It omits
// IPv4-mapped addresses: they are not used on the wire, and resolvers look them up as IPv4.
func addressesIn(set record.Set) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		if set == nil {
			return
		}
		for it := set.Data(); it.Next(); {
			if addr, ok := netip.AddrFromSlice(it.RData()); ok && !addr.Is4In6() && !yield(addr) {
				return
			}
		}
	}
}

// Package failover hides the failure of one node from the outside. It keeps the addresses of the
// working nodes at the names that clients use, and moves the leadership away from a node that cannot
// reach other servers. It must not depend on Raft.
package failover

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// Addresses are the A and AAAA records of a name, as seen by the owner that maintains some of them.
type Addresses struct {
	Name  record.Name
	Zone  record.Zone
	Owned []netip.Addr // served records of the owner

	owner   record.OwnerID
	others  []netip.Addr // records that the owner leaves alone: those of others, and disabled ones
	unowned []netip.Addr // those of others that are served, and have neither an owner nor a lease
	foreign []netip.Addr // those of others that are served, and have another owner, but no lease
	adopted []netip.Addr // records of Owned that still lack the owner
	rrsets  []addressRRset
}

// addressRRset is the A or the AAAA RRset of a name. It may be empty.
type addressRRset struct {
	t          record.Type
	ttl        uint32
	data       [][]byte
	isTTLFixed bool // another owner has a record, so the state machine keeps the TTL
}

// ReadAddresses returns the addresses of a name, or the reason why the cluster cannot change them.
// The result stays valid after v is closed.
func ReadAddresses(v view.Reader, name record.Name, owner record.OwnerID) (Addresses, error) {
	zone, err := WritableZone(v, name)
	if err != nil {
		return Addresses{}, err
	}

	at := Addresses{Name: name, Zone: zone, owner: owner}
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		stored := draft.RRsetIn(v, zone.ID, name, t)
		ownerships := v.OwnershipsOf(zone.Apex, name, t)
		set := addressRRset{t: t, ttl: stored.TTL}
		for _, data := range stored.Data {
			addr, _ := netip.AddrFromSlice(data)
			ownership := ownerships.Of(t, data)
			if ownership.Owner == owner {
				at.Owned = append(at.Owned, addr)
			} else {
				at.others = append(at.others, addr)
			}
			switch {
			case ownership.Expires != 0:
			case ownership.Owner == "":
				at.unowned = append(at.unowned, addr)
			case ownership.Excludes(owner):
				at.foreign = append(at.foreign, addr)
			}
			set.data = append(set.data, bytes.Clone(data))
			set.isTTLFixed = set.isTTLFixed || ownership.Excludes(owner)
		}
		at.rrsets = append(at.rrsets, set)

		for _, data := range v.AnnotationOf(zone.Apex, name, t).Disabled {
			addr, _ := netip.AddrFromSlice(data)
			at.others = append(at.others, addr)
		}
	}
	return at, nil
}

// HasOthers reports whether the name has addresses besides Owned.
func (a *Addresses) HasOthers() bool { return len(a.others) > 0 }

// adopt counts addresses of members that others have written as owned. A zone file or a program brings
// back the address of a failed node, and it would then never leave. Another owner loses an address
// only if all members that have it are among the failed ones. Leases end without help.
func (a *Addresses) adopt(public map[string][]netip.AddrPort, failed []string) {
	var all, inUse []netip.Addr
	for id, listeners := range public {
		all = append(all, AddressesOf(listeners)...)
		if !slices.Contains(failed, id) {
			inUse = append(inUse, AddressesOf(listeners)...)
		}
	}

	adoptable := slices.Concat(a.unowned, without(a.foreign, inUse))
	a.adopted = slices.DeleteFunc(adoptable, func(addr netip.Addr) bool { return !slices.Contains(all, addr) })
	a.Owned = append(a.Owned, a.adopted...)
	a.others = without(a.others, a.adopted)
}

// withoutOthers returns the addresses that the owner can add. Adding one of the others would take it over.
func (a *Addresses) withoutOthers(addrs []netip.Addr) []netip.Addr {
	return without(addrs, a.others)
}

func without(addrs, omitted []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(addrs), func(addr netip.Addr) bool { return slices.Contains(omitted, addr) })
}

// ChangeTo returns the change that replaces the owned addresses, and lowers their TTL to
// record.NodesTTL. It has no ops if it would have no effect.
func (a *Addresses) ChangeTo(wanted []netip.Addr) (c record.Change) {
	wanted = a.withoutOthers(wanted)
	for _, set := range a.rrsets {
		add := record.AddOp("", a.Name, set.t, record.NodesTTL)
		if set.ttl > record.NodesTTL && !set.isTTLFixed {
			add.Data = rdataOf(set.t, wanted, nil)
		} else {
			add.Flags = record.OpKeepTTL
			add.Data = rdataOf(set.t, wanted, without(a.Owned, a.adopted))
		}
		remove := record.RemoveOp("", a.Name, set.t, rdataOf(set.t, a.Owned, wanted)...)

		for _, op := range [...]record.Op{add, remove} {
			if len(op.Data) > 0 {
				c.Ops = append(c.Ops, op)
			}
		}
	}

	if len(c.Ops) == 0 {
		return c
	}

	adoptsForeign := slices.ContainsFunc(a.adopted, func(addr netip.Addr) bool { return slices.Contains(a.foreign, addr) })
	if adoptsForeign {
		c.Ops = append(c.Ops, record.OverrideOwners.Op())
	}
	c.SetWriter(record.Writer{ID: a.owner, Reassign: adoptsForeign})
	return c
}

// rdataOf returns the rdata of the addresses of one type, except for the omitted ones.
func rdataOf(t record.Type, addrs, omitted []netip.Addr) (data [][]byte) {
	for _, addr := range addrs {
		hasType := addr.Is4() == (t == record.TypeA)
		if hasType && !slices.Contains(omitted, addr) {
			data = append(data, addr.AsSlice())
		}
	}
	return data
}

// unchanged returns the preconditions that the name still has the records that were read.
func (a *Addresses) unchanged() (all []record.Precondition) {
	for _, set := range a.rrsets {
		pre := record.Precondition{Kind: record.PreRRsetEquals, Name: a.Name, Type: set.t, Data: set.data}
		if len(set.data) == 0 {
			pre.Kind = record.PreRRsetAbsent
		}
		all = append(all, pre)
	}
	return all
}

// WritableZone returns the zone of a name, or the reason why the cluster cannot serve new records there.
func WritableZone(v view.Reader, name record.Name) (record.Zone, error) {
	zone, ok := v.ZoneOf(name)
	switch {
	case !ok:
		return zone, errors.New("the name is in no zone of this cluster")
	case v.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil:
		return zone, fmt.Errorf("%s is a secondary zone", zone.Apex)
	case v.ZoneSetting(zone.Apex, record.ZoneDNSSEC) == nil && len(draft.RRsetIn(v, zone.ID, zone.Apex, record.TypeSOA).Sigs) > 0:
		return zone, fmt.Errorf("the zone %s is signed elsewhere, so new records would have no signature", zone.Apex)
	}

	for at := name; !at.Equal(zone.Apex); at = at.Parent() {
		if v.Get(zone.ID, at.Key(), record.TypeNS) != nil {
			return zone, fmt.Errorf("%s is delegated to other servers", at)
		}
		if v.Get(zone.ID, at.Parent().Key(), record.TypeDNAME) != nil {
			return zone, fmt.Errorf("%s has a DNAME", at.Parent())
		}
	}
	return zone, nil
}

package https

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/clusterconfig"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

const (
	addressOwner = record.OwnerID("https")
	addressTTL   = 300
)

// addressRecords are the addresses of the shared name.
type addressRecords struct {
	name      record.Name
	owned     []netip.Addr // those of addressOwner
	isManaged bool         // the cluster can change the name, which gets no addresses in another way
}

func addressesAt(v view.Reader, text string) (at addressRecords) {
	name, err := record.ParseName(text)
	if text == "" || err != nil {
		return at
	}
	zone, err := writableZone(v, name)
	if err != nil {
		return at
	}
	at.name, at.isManaged = name, matchingWildcard(v, zone, name) == ""
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA, record.TypeCNAME, record.TypePool, record.TypeAlias, record.TypeView} {
		for _, data := range draft.RRsetIn(v, zone.ID, name, t).Data {
			addr, _ := netip.AddrFromSlice(data)
			if t == addressType(addr) && v.ClaimsOf(zone.Apex, name, t).Of(t, data).Owner == addressOwner {
				at.owned = append(at.owned, addr)
			} else {
				at.isManaged = false
			}
		}
	}
	return at
}

func addressType(addr netip.Addr) record.Type {
	if addr.Is4() {
		return record.TypeA
	}
	return record.TypeAAAA
}

// changeTo returns the change that replaces the owned addresses. It has no ops if they are equal.
func (at addressRecords) changeTo(wanted []netip.Addr) (c record.Change) {
	for _, addr := range slices.Concat(wanted, at.owned) {
		op := record.Op{Kind: record.OpRemove, Owner: at.name, Type: addressType(addr), Data: [][]byte{addr.AsSlice()}}
		if !slices.Contains(at.owned, addr) {
			op.Kind, op.Flags, op.TTL = record.OpAdd, record.OpKeepTTL, addressTTL
		} else if slices.Contains(wanted, addr) {
			continue
		}
		c.Ops = append(c.Ops, op)
	}
	if len(c.Ops) > 0 {
		c.SetWriter(record.Writer{ID: addressOwner})
	}
	return c
}

// namesExcept returns the names of a list without one.
func namesExcept(list, name string) []string {
	return slices.DeleteFunc(splitList(list), func(other string) bool { return other == name })
}

// removeAddresses returns the change that removes the owned addresses of names.
func removeAddresses(v view.Reader, names []string) (c record.Change) {
	for _, name := range names {
		c.Ops = append(c.Ops, addressesAt(v, name).changeTo(nil).Ops...)
	}
	c.Ops = slices.DeleteFunc(c.Ops, func(op record.Op) bool { return op.Kind.Marker() })
	if len(c.Ops) > 0 {
		c.SetWriter(record.Writer{ID: addressOwner})
	}
	return c
}

// finishRename removes the addresses of the previous names once the nodes serve the new one.
func (s *Service) finishRename(ctx context.Context, conf *settings) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	isPending := func(st monitor.HTTPSStatus) bool { return !st.Ready || st.Revision != conf.revisionNumber() }
	if isPending(s.Status()) || slices.ContainsFunc(s.ReachableNodes(ctx), isPending) {
		return
	}
	v := s.View()
	stored := clusterconfig.Read(v)
	removal := removeAddresses(v, namesExcept(stored[previousKey], conf.name)) // an earlier release can return to a previous name
	forget, err := clusterconfig.Change(v, nil, []string{previousKey})
	v.Close()
	if err != nil || len(forget.Ops) == 0 || settingsOf(stored) != *conf {
		return
	}
	forget.Reason = "the nodes have certificates for " + conf.name
	if len(removal.Ops) > 0 {
		removal.Reason, removal.Pre = forget.Reason, forget.Pre
		if res, err := s.propose(ctx, removal); err != nil {
			s.Log.Warn("failed to update the addresses of the HTTPS name", slog.String("name", stored[previousKey]), slog.Any("err", err))
			if res.Cause != record.CauseGuard { // the operator wants those
				return
			}
		}
	}
	_, _ = s.propose(ctx, forget) // the next call repeats it
}

func (s *Service) publicAddresses() (all []netip.Addr) {
	for _, list := range s.PublicAddrs() {
		for _, at := range list {
			all = append(all, at.Addr().WithZone(""))
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// lacksAddress reports whether a name in a zone of the cluster leads nowhere, as after a load with --force.
func (s *Service) lacksAddress(name string) bool {
	v := s.View()
	defer v.Close()
	if parsed, err := record.ParseName(name); name != "" && err == nil {
		if _, ok := v.ZoneOf(parsed); !ok { // other servers may have it, unless its zone was here
			_, wasDeleted := history.DeletedAncestor(v, parsed)
			return wasDeleted
		}
	}
	at := addressesAt(v, name)
	return at.isManaged && len(at.owned) == 0
}

// followMembers updates the addresses that `eider https enable` has added, after nodes have joined,
// left or moved.
func (s *Service) followMembers(ctx context.Context, name string) {
	v := s.View()
	at, public := addressesAt(v, name), s.publicAddresses()
	v.Close()
	if !at.isManaged || len(at.owned) == 0 || len(public) == 0 {
		return
	}
	c := at.changeTo(public)
	if len(c.Ops) == 0 {
		return
	}
	c.Reason = "the public addresses of the nodes have changed"
	c.Pre = []record.Precondition{{Kind: record.PreRRsetExists, Owner: at.name, Type: addressType(at.owned[0])}} // not after disable
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if _, err := s.propose(ctx, c); err != nil {
		s.Log.Warn("failed to update the addresses of the HTTPS name", slog.String("name", name), slog.Any("err", err))
	}
}

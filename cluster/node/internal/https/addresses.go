package https

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/failover"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

const addressOwner = record.OwnerHTTPS

// addressRecords are the addresses of the shared name. Once it has any of addressOwner,
// failover.NameKeeper updates them.
type addressRecords struct {
	failover.Addresses
	isManaged bool // the cluster can change the name, which gets no addresses in another way
}

func addressesAt(v view.Reader, text string) (at addressRecords) {
	name, err := record.ParseName(text)
	if text == "" || err != nil {
		return at
	}
	if at.Addresses, err = failover.ReadAddresses(v, name, addressOwner); err != nil {
		return at
	}

	hasType := func(t record.Type) bool { return len(draft.RRsetIn(v, at.Zone.ID, name, t).Data) > 0 }
	hasOtherSource := slices.ContainsFunc([]record.Type{record.TypeCNAME, record.TypePool, record.TypeAlias, record.TypeView}, hasType)
	at.isManaged = !at.HasOthers() && !hasOtherSource && diagnose.MatchingWildcard(v, at.Zone, name) == ""
	return at
}

// namesExcept returns the names of a list without one.
func namesExcept(list, name string) []string {
	return slices.DeleteFunc(splitList(list), func(other string) bool { return other == name })
}

// removeAddresses returns the change that removes the owned addresses of names.
func removeAddresses(v view.Reader, names []string) (c record.Change) {
	for _, name := range names {
		at := addressesAt(v, name)
		c.Ops = append(c.Ops, at.ChangeTo(nil).Ops...)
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
	stored := replicated.Read(v)
	removal := removeAddresses(v, namesExcept(stored[previousKey], conf.name)) // an earlier release can return to a previous name
	forget, err := replicated.Change(v, nil, []string{previousKey})
	v.Close()
	if err != nil || len(forget.Ops) == 0 || settingsOf(stored) != *conf {
		return
	}

	forget.Reason = "the nodes have certificates for " + conf.name
	if len(removal.Ops) > 0 {
		removal.Reason = forget.Reason
		removal.Pre = forget.Pre
		if res, err := s.propose(ctx, removal); err != nil {
			s.Log.Warn("failed to update the addresses of the HTTPS name", slog.String("name", stored[previousKey]), slog.Any("err", err))
			if res.Cause != record.CauseGuard { // the operator wants those
				return
			}
		}
	}
	_, _ = s.propose(ctx, forget) // the next call repeats it
}

func (s *Service) publicAddresses() []netip.Addr {
	return failover.AddressesOf(slices.Concat(slices.Collect(maps.Values(s.PublicAddrs()))...))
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
	return at.isManaged && len(at.Owned) == 0
}

package node

import (
	"context"
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/secondarywatch"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// compareSecondaries creates the components that compare the catalogs and zones of secondaries with those of the cluster.
func (n *Node) compareSecondaries() {
	options := secondarywatch.Options{
		View: n.store.View, Query: n.notifies.Query, Jobs: n.settings.Jobs,
		Transfer: func(ctx context.Context, apex record.Name, to notify.Target) (iter.Seq[record.RRset], error) {
			return n.transfersIn.ReadZone(ctx, apex, secondary.Primary{Addr: to.Addr, Key: to.Key})
		},
		HoldsRemovals: func(apex record.Name) bool {
			status, _ := n.catalogs.Status(apex)
			return status.Held
		},
	}
	n.copies = secondarywatch.NewCopies(options)
	n.comparer = secondarywatch.ZoneComparer{Options: options, Access: n.access, Targets: n.notifies.Targets, Propose: n.proposer.Propose}
}

// secondaryTracker is an admin.SecondaryTracker that also compares catalogs.
type secondaryTracker struct {
	*notify.Sender
	copies *secondarywatch.Copies
}

// CompareCatalog implements the optional method of package admin.
func (t secondaryTracker) CompareCatalog(ctx context.Context, zone record.Zone) *client.CatalogCopies {
	return t.copies.CompareCatalog(ctx, zone)
}

// secondaryNotices returns the findings about secondaries that may need a scan of all zones.
func (cc *conditionCollector) secondaryNotices() []monitor.SecondaryFinding {
	if !cc.raft.isLeader() {
		return nil
	}
	view := cc.store.View()
	defer view.Close()

	rules := cc.access.At(view)
	return slices.Concat(cc.secondaries.Notices(view, rules), cc.secondaries.WaitingMoves(view, rules, cc.moves))
}

// addSecondaryWarnings adds the findings about secondaries that
// [conditionCollector.secondaryNotices] omits. They are computed for each status instead of being
// sampled, so that health shows the effect of a command at once.
func (cc *conditionCollector) addSecondaryWarnings(c *monitor.Conditions) {
	if !cc.raft.isLeader() {
		return
	}
	view := cc.store.View()
	defer view.Close()

	warnings := cc.secondaries.Warnings(view, cc.access.At(view), cc.copies, cc.notifies.Targets)
	c.Secondaries = slices.Concat(warnings, c.Secondaries)
}

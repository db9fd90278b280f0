package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// SecondaryTracker reports which secondaries have received the changes of zones, as *notify.Sender
// does. A notify.SecondaryStatus is the state of one zone on one secondary.
type SecondaryTracker interface {
	// QuerySecondaries queries all secondaries of a zone for their serial.
	QuerySecondaries(ctx context.Context, apex record.Name) ([]notify.SecondaryStatus, error)
	// Behind lists the zones for which secondaries lag behind.
	Behind(ctx context.Context, after string, limit int) (notify.BehindPage, error)
	// Tally returns a summary for the status of the leader.
	Tally() notify.LagSummary
	// WaitForSecondaries waits until all secondaries have the serials, and returns those that do not.
	WaitForSecondaries(ctx context.Context, zones []record.ZoneSerial) (lacking []notify.SecondaryStatus, err error)
}

// catalogComparer is a SecondaryTracker that also reads the secondaries' copies of catalogs.
type catalogComparer interface {
	CompareCatalog(ctx context.Context, zone record.Zone) *client.CatalogCopies
}

// nameServerTracker is a SecondaryTracker that also knows which name servers are not secondaries.
type nameServerTracker interface {
	Unproven(ctx context.Context, apex record.Name) []notify.UnprovenServer
	Unawaited(ctx context.Context, zones []record.ZoneSerial) []notify.UnawaitedServer
	HasSecondaries(zones []record.ZoneSerial) bool
}

// LacksSecondaries reports whether WaitForSecondaries has no server to wait for.
func (w *propagationWatcher) LacksSecondaries(zones []record.ZoneSerial) bool {
	tracker, ok := w.status.secondaries.(nameServerTracker)
	return ok && len(zones) > 0 && !tracker.HasSecondaries(zones)
}

// UnawaitedServers returns the notified name servers for which WaitForSecondaries does not wait.
func (w *propagationWatcher) UnawaitedServers(ctx context.Context, zones []record.ZoneSerial) []notify.UnawaitedServer {
	if tracker, ok := w.status.secondaries.(nameServerTracker); ok {
		return tracker.Unawaited(ctx, zones)
	}
	return nil
}

func (w *propagationWatcher) unprovenServers(ctx context.Context, apex record.Name) []notify.UnprovenServer {
	if tracker, ok := w.status.secondaries.(nameServerTracker); ok {
		return tracker.Unproven(ctx, apex)
	}
	return nil
}

// maxComparisonTime limits the time for which [propagationWatcher.Propagation] reads the
// secondaries' copies of a catalog. A firewall may drop TCP, and commands give up after 5 seconds.
const maxComparisonTime = 4 * time.Second

// compareCatalog compares a catalog of the cluster with the copies that its secondaries have. It
// returns nil for other zones.
func (w *propagationWatcher) compareCatalog(ctx context.Context, zone record.Zone) *client.CatalogCopies {
	comparer, ok := w.status.secondaries.(catalogComparer)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, maxComparisonTime)
	defer cancel()
	return comparer.CompareCatalog(ctx, zone)
}

var errNoNotify = errors.New("this node does not notify secondaries")

// ZonePropagation lists the nodes and secondaries of a zone with their serials.
type ZonePropagation = client.ZonePropagation

// NodeZoneStatus is the state of a zone on a cluster node.
type NodeZoneStatus = client.NodeZoneStatus

// SecondaryZoneStatus is the state of a zone on a secondary.
type SecondaryZoneStatus = client.SecondaryZoneStatus

// zoneChange is a change in the journal of a zone.
type zoneChange struct {
	index  uint64
	serial uint32
	time   time.Time
}

// recentChanges returns the changes in the journal of a zone, newest first.
func recentChanges(view store.Reader, apex record.Name) (out []zoneChange) {
	for entry := range view.Recent(apex) {
		if !entry.AttributesOnly() {
			out = append(out, zoneChange{entry.Index, entry.To, time.Unix(0, entry.Time).UTC()})
		}
	}
	return out
}

// Propagation returns the state of a zone on all nodes, based on their applied index, and on all
// secondaries, which it queries for the SOA record.
func (w *propagationWatcher) Propagation(ctx context.Context, view store.Reader, z record.Zone) (out ZonePropagation, err error) {
	if w.status.secondaries == nil {
		return out, errNoNotify
	}
	out = ZonePropagation{Zone: z.Apex.String(), Serial: z.Serial, Nodes: []NodeZoneStatus{}, Secondaries: []SecondaryZoneStatus{}}
	changes := recentChanges(view, z.Apex)
	if len(changes) > 0 {
		out.Changed = changes[0].time
	}
	nodes := make(chan monitor.ClusterStatus, 1)
	go func() { nodes <- w.status.Cluster(ctx) }()
	copies := make(chan *client.CatalogCopies, 1)
	go func() { copies <- w.compareCatalog(ctx, z) }()
	unproven := make(chan []notify.UnprovenServer, 1)
	go func() { unproven <- w.unprovenServers(ctx, z.Apex) }()

	secondaries, err := w.status.secondaries.QuerySecondaries(ctx, z.Apex)
	out.Catalog = <-copies
	out.Unproven = <-unproven
	for _, n := range (<-nodes).Nodes {
		if !n.Witness {
			out.Nodes = append(out.Nodes, nodeZoneStatus(&n, z.Serial, changes))
		}
	}
	for _, status := range secondaries {
		out.Secondaries = append(out.Secondaries, secondaryZoneStatus(status, changes))
	}
	return out, err
}

// nodeZoneStatus determines the serial of a zone on a node from the node's applied index.
func nodeZoneStatus(n *monitor.NodeStatus, serial uint32, changes []zoneChange) NodeZoneStatus {
	status := NodeZoneStatus{Node: n.ID}
	switch {
	case n.Role == monitor.RoleUnreachable:
		status.Why = "unreachable: " + n.Error
		return status
	case len(changes) == 0 || n.Applied >= changes[0].index:
		status.Has = true
		status.Serial = &serial
		if len(changes) > 0 {
			status.Since = changes[0].time
		}
		return status
	}
	status.Why = "it has not applied all changes yet"
	for _, change := range changes {
		if change.index <= n.Applied {
			status.Serial = &change.serial
			return status
		}
		status.Since = change.time
		status.Changes++
	}
	return status
}

func secondaryZoneStatus(status notify.SecondaryStatus, changes []zoneChange) SecondaryZoneStatus {
	out := SecondaryZoneStatus{SecondaryStatus: status}
	if status.Has || status.Serial == nil || status.Cause == notify.CauseNewerSerial.String() {
		return out
	}
	if i := slices.IndexFunc(changes, func(c zoneChange) bool { return c.serial == *status.Serial }); i > 0 {
		out.Changes = i
		out.Since = changes[i-1].time // time of the first missing change
	}
	return out
}

// WaitForSecondaries waits until all secondaries have the zones at the given serials, or ctx is
// done. It returns those without confirmation. It fails if this node does not notify secondaries.
func (w *propagationWatcher) WaitForSecondaries(ctx context.Context, zones []record.ZoneSerial) ([]notify.SecondaryStatus, error) {
	if w.status.secondaries == nil {
		return nil, errNoNotify
	}
	return w.status.secondaries.WaitForSecondaries(ctx, zones)
}

// LaggingSecondaries lists the zones of which secondaries lack changes.
func (w *propagationWatcher) LaggingSecondaries(ctx context.Context, after string, limit int) (notify.BehindPage, error) {
	if w.status.secondaries == nil {
		return notify.BehindPage{}, errNoNotify
	}
	return w.status.secondaries.Behind(ctx, after, limit)
}

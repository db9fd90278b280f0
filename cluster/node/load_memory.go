package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Every node holds all zones in memory. A load that exceeds their limits would therefore kill all
// nodes at once, and again when they replay it. The state machine must not look at memory, since
// that differs between nodes. So the node that receives a load estimates, before each part, what
// the voters need once the load is committed. The client aborts a load of which a part is refused.
//
// All nodes have the same data. This node thus assumes that every voter uses as much memory as it
// does itself, unless a voter has reported more.

// These estimates are in bytes of memory. They are rounded up from the peaks of large loads.
const (
	// memoryPerSentByte covers the records of a part, the indexes of small zones, and the copies in the log.
	memoryPerSentByte = 8
	// memoryPerLoadedRecord is needed after the commit, for the index of names and for the checkpoint.
	memoryPerLoadedRecord = 100
	// memoryPerSignedRecord replaces it in a signed zone, and includes signatures and denials.
	memoryPerSignedRecord = 1300
)

const (
	// minCheckedLoad is the size in bytes up to which a complete load costs no more than other changes.
	minCheckedLoad = 32 << 10
	// voterMemoryMaxAge is the time for which the reports of the voters are reused.
	voterMemoryMaxAge = 2 * time.Second
	// voterMemoryWait limits the wait for them. A voter that has never responded refuses nothing.
	voterMemoryWait = 800 * time.Millisecond
)

// voterMemory is the memory of a voter that has a limit.
type voterMemory struct {
	id string
	nodestatus.Memory
}

// loadMemoryCheck refuses the parts of loads that a voter could not hold. It is safe for concurrent use.
type loadMemoryCheck struct {
	ownID   string
	ownUse  func(isExact bool) uint64                  // see currentMemoryUse
	members func(context.Context) []monitor.NodeStatus // the status of all nodes

	mu         sync.Mutex
	voters     []voterMemory
	reportedAt time.Time
}

// refuse adds all parts of loads among the changes to refused, if they would exceed a limit without consent.
func (c *loadMemoryCheck) refuse(ctx context.Context, to destination, changes []record.Change, refused refusals) {
	if !slices.ContainsFunc(changes, isPartOfLoad) {
		return
	}

	view := to.view()
	growth, zones := estimateGrowth(view, changes)
	view.Close()
	harm, isHarmful := c.findHarm(ctx, growth, zones)
	if !isHarmful {
		return
	}

	if operator.Accepts(ctx, operator.Memory) {
		if slices.ContainsFunc(changes, endsLoad) { // one warning is enough for all its parts
			operator.HarmsOf(ctx).AddAccepted(harm)
			operator.Topic{Code: string(operator.Memory)}.Warn(ctx, harm.Warning())
		}
		return
	}

	operator.HarmsOf(ctx).AddRefused(harm)
	refusal := record.Result{Status: record.Refused, Cause: record.CauseGuard, Reason: operator.RefusalOf([]operator.Harm{harm})}
	for i := range changes {
		if _, isRefused := refused[i]; !isRefused && isPartOfLoad(changes[i]) {
			refused[i] = refusal
		}
	}
}

func isPartOfLoad(c record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind == record.OpZoneImport || (op.Kind.IsLoad() && op.Kind != record.OpLoadAbort)
	})
}

func endsLoad(c record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == record.OpZoneImport || op.Kind == record.OpLoadCommit })
}

// estimateGrowth returns the further memory that a node needs once the loads in the changes are committed, and
// their zones. It is 0 for loads that are small as a whole.
func estimateGrowth(view *store.View, changes []record.Change) (growth uint64, zones []record.Name) {
	sent := 0
	loads := map[record.LoadID]bool{}
	for i := range changes {
		if !isPartOfLoad(changes[i]) {
			continue
		}

		sent += changes[i].Size()
		for _, op := range changes[i].Ops {
			loads[op.Load] = true
			if op.Kind == record.OpLoadBegin || op.Kind == record.OpZoneImport {
				zones = append(zones, op.Name.Lower())
			}
		}
	}

	for open := range view.OpenLoads() {
		if !loads[open.Load] {
			continue
		}

		zones = append(zones, open.Apex.Lower())
		if open.Signed {
			growth += uint64(open.Records) * memoryPerSignedRecord
		} else {
			growth += uint64(open.Records) * memoryPerLoadedRecord
		}
	}

	if growth == 0 && sent <= minCheckedLoad {
		return 0, nil
	}
	return growth + uint64(sent)*memoryPerSentByte, zones
}

// findHarm describes the voter with the lowest limit that cannot grow by so many bytes, if there is one.
func (c *loadMemoryCheck) findHarm(ctx context.Context, growth uint64, zones []record.Name) (_ operator.Harm, isHarmful bool) {
	if growth == 0 {
		return operator.Harm{}, false
	}
	voters := c.limitedVoters(ctx)
	firstExceeded := func(own uint64) int {
		return slices.IndexFunc(voters, func(v voterMemory) bool { return c.after(v, own, growth).IsExceeded() })
	}
	if firstExceeded(c.ownUse(false)) < 0 {
		return operator.Harm{}, false
	}

	own := c.ownUse(true)
	i := firstExceeded(own)
	if i < 0 {
		return operator.Harm{}, false
	}

	needed := c.after(voters[i], own, growth)
	return operator.Harm{
		Hazard: operator.Memory, Zones: zones,
		Effect: fmt.Sprintf("node %s has a memory limit of %d MiB, and would need at least %d MiB for the load of",
			voters[i].id, needed.Limit>>20, needed.Needed()>>20+1),
		Remedy: "raise the limits of the nodes (see reference/limits.md#hardware-requirements)",
	}, true
}

// after returns the memory of a voter after some growth. own is the memory that this node needs now.
func (c *loadMemoryCheck) after(voter voterMemory, own, growth uint64) nodestatus.Memory {
	used := own
	if voter.id != c.ownID {
		used = max(own, voter.Used)
	}
	return nodestatus.Memory{Limit: voter.Limit, Used: used + growth}
}

// limitedVoters returns the voters that have reported a limit, the lowest first.
func (c *loadMemoryCheck) limitedVoters(ctx context.Context) []voterMemory {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.reportedAt) < voterMemoryMaxAge {
		return c.voters
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), voterMemoryWait) // other loads use the result, too
	defer cancel()
	c.voters = limitedAmong(c.members(ctx), c.voters)
	c.reportedAt = time.Now()
	return c.voters
}

// limitedAmong returns the voters among the nodes that have a limit, the lowest first. One that does not respond
// keeps its previous report, since a large load makes nodes slow.
func limitedAmong(nodes []monitor.NodeStatus, previous []voterMemory) (voters []voterMemory) {
	for i := range nodes {
		n := &nodes[i]
		known := slices.IndexFunc(previous, func(v voterMemory) bool { return v.id == n.ID })
		switch {
		case n.Role == monitor.RoleUnreachable && known >= 0:
			voters = append(voters, previous[known])
		case n.Voter && n.Memory.Limit > 0:
			voters = append(voters, voterMemory{n.ID, n.Memory})
		}
	}

	slices.SortFunc(voters, func(a, b voterMemory) int { return cmp.Compare(a.Limit, b.Limit) })
	return voters
}

// members returns the status that each member reports, or nil before Raft has started.
func (d *deferredRaft) members(ctx context.Context) []monitor.NodeStatus {
	node := d.get()
	if node == nil {
		return nil
	}
	return monitor.NodesOf(node.ClusterStatus(ctx))
}

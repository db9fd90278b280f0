package node

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/inspect"
	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/cluster/statistics"
	"github.com/eider-dns/eider/cluster/tail"
)

// inspectionRequest starts a request for inspect.Inspector.
const inspectionRequest = 'i'

// queryRecorders holds the components that record queries. The zero value records nothing.
type queryRecorders struct {
	statistics atomic.Pointer[statistics.Recorder] // nil until the node answers queries
	top        atomic.Pointer[tail.TopRecorder]    // nil without top_queries

	mu        sync.Mutex // held while top is replaced
	topConfig config.TopQueries
}

func (n *Node) newInspector() *inspect.Inspector {
	return &inspect.Inspector{
		Members: n.memberIDs, Request: n.requestInspection, Resolvers: func() []netip.AddrPort { return n.resolvers() },
		ServesDNS: n.tap() != nil, Statistics: n.recorders.statistics.Load, Top: n.recorders.top.Load, Respond: n.dns.Preview,
	}
}

// memberIDs returns the IDs of all members, including this node.
func (n *Node) memberIDs() []string {
	ids := []string{n.settings.Node.ID}
	if c := n.proposer.get(); c != nil {
		ids = slices.AppendSeq(ids, maps.Keys(c.Addresses()))
	}
	config.SortIDs(ids)
	return slices.Compact(ids)
}

// requestInspection sends a request to the Inspector of a member.
func (n *Node) requestInspection(ctx context.Context, id string, request []byte) ([]byte, error) {
	if id == n.settings.Node.ID {
		return n.inspector.HandleRequest(request)
	}
	c := n.proposer.get()
	if c == nil {
		return nil, errStarting
	}
	response, err := c.Ask(ctx, id, append([]byte{inspectionRequest}, request...))
	switch {
	case errors.Is(err, port.ErrNotSent):
		return nil, errors.New("the node is unreachable")
	case isUnknownRequest(err):
		return nil, errors.New("the node runs a release without this feature")
	}
	return response, err
}

// isUnknownRequest reports whether err is the response of an earlier release to an inspectionRequest.
// Release 0.3.0 passes it to the health checks.
func isUnknownRequest(err error) bool {
	return port.IsRemote(err, port.ErrUnknownCall) || port.IsRemote(err, errors.New("a question about checks"))
}

// startRecorders starts recording queries, if the node answers any.
func (n *Node) startRecorders() {
	if n.tap() == nil {
		return
	}
	path := filepath.Join(n.settings.Node.DataDir, statistics.FileName)
	recorder := statistics.StartAsJob(path, n.responseCounts, n.log, n.settings.Jobs)
	recorder.CheckBeforeSaving(n.inspection.DataDir.Check)
	n.recorders.statistics.Store(recorder)
	n.setTopQueries(n.activeConfig().config.TopQueries)
}

// stopRecorders stops recording queries, and saves the statistics.
func (n *Node) stopRecorders(ctx context.Context) {
	n.setTopQueries(config.TopQueries{})
	if r := n.recorders.statistics.Swap(nil); r != nil {
		r.Close(ctx)
	}
}

// setTopQueries changes the configuration of top_queries, which discards the counts. The zero value
// disables counting.
func (n *Node) setTopQueries(to config.TopQueries) {
	r := &n.recorders
	r.mu.Lock()
	defer r.mu.Unlock()
	if to == r.topConfig || n.tap() == nil {
		return
	}
	if old := r.top.Swap(nil); old != nil {
		old.Close()
	}
	r.topConfig = to
	if to.Keep > 0 {
		r.top.Store(tail.RecordTop(n.tap(), n.adminView, to.Sample, to.Keep))
	}
}

// responseCounts returns the numbers of responses since the start.
func (n *Node) responseCounts() statistics.Counts {
	s := n.dns.Stats()
	out := statistics.Counts{
		Rcodes:     map[string]uint64{},
		Types:      map[string]uint64{},
		Transports: map[string]uint64{},
		Latency:    s.Latency[:],
	}
	for _, r := range s.Replies {
		out.Rcodes[r.Rcode] += r.Count
		out.Types[r.Type] += r.Count
		out.Transports[r.Transport.String()] += r.Count
	}
	return out
}

package node

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cluster/monitor/statistics"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/store"
)

// inspectionRequest starts a request for inspect.Inspector.
const inspectionRequest = 'i'

// queryRecorders holds the components that record queries. It records nothing until start is called.
type queryRecorders struct {
	settings     *Settings
	log          *slog.Logger
	inspection   *datadir.Inspection
	dns          *server.Server
	activeConfig func() *activeConfig
	adminView    func() store.Reader

	statistics atomic.Pointer[statistics.Recorder] // nil until the node answers queries
	top        atomic.Pointer[tail.TopRecorder]    // nil without top_queries

	mu        sync.Mutex // held while top is replaced
	topConfig config.TopQueries
}

func (n *Node) newInspector() *inspect.Inspector {
	return &inspect.Inspector{
		Members: n.raft.memberIDs, Request: n.requestInspection, Resolvers: func() []netip.AddrPort { return n.resolvers() },
		ServesDNS: n.recorders.tap() != nil, Statistics: n.recorders.statistics.Load, Top: n.recorders.top.Load, Respond: n.dns.Preview,
		Nodes: func(ctx context.Context) []monitor.NodeStatus { return n.reporter.nodes(ctx) },
	}
}

// requestInspection sends a request to the Inspector of a member.
func (n *Node) requestInspection(ctx context.Context, id string, request []byte) ([]byte, error) {
	if id == n.settings.Node.ID {
		return n.inspector.HandleRequest(request)
	}

	c := n.raft.get()
	if c == nil {
		return nil, errStarting
	}

	response, err := c.Request(ctx, id, append([]byte{inspectionRequest}, request...))
	if errors.Is(err, peerconn.ErrNotSent) {
		return nil, errors.New("the node is unreachable")
	}
	return response, err
}

// start starts recording queries, if the node answers any.
func (q *queryRecorders) start() {
	if q.tap() == nil {
		return
	}

	path := filepath.Join(q.settings.Node.DataDir, statistics.FileName)
	recorder := statistics.StartAsJob(path, q.responseCounts, q.log, q.settings.Jobs)
	recorder.CheckBeforeSaving(q.inspection.DataDir.Check)
	q.statistics.Store(recorder)
	q.setTopQueries(q.activeConfig().config.TopQueries)
}

// stop stops recording queries, and saves the statistics.
func (q *queryRecorders) stop(ctx context.Context) {
	q.setTopQueries(config.TopQueries{})
	if r := q.statistics.Swap(nil); r != nil {
		r.Close(ctx)
	}
}

// setTopQueries changes the configuration of top_queries, which discards the counts. The zero value
// disables counting.
func (q *queryRecorders) setTopQueries(to config.TopQueries) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if to == q.topConfig || q.tap() == nil {
		return
	}

	if old := q.top.Swap(nil); old != nil {
		old.Close()
	}
	q.topConfig = to
	if to.Keep > 0 {
		q.top.Store(tail.RecordTop(q.tap(), q.adminView, to.Sample, to.Keep))
	}
}

// responseCounts returns the numbers of responses since the start.
func (q *queryRecorders) responseCounts() statistics.Counts {
	s := q.dns.Stats()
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

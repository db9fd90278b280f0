// Package inspect collects what the nodes of a cluster observe and answer: query statistics, the
// most frequent queries, and responses to a query. It also verifies the delegation of a zone. It
// changes nothing, and needs no quorum.
package inspect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/statistics"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/record"
)

// nodeTimeout limits the wait for another node.
const nodeTimeout = 5 * time.Second

// Inspector sends requests to the members of the cluster, and answers theirs. Its methods are safe
// for concurrent use.
type Inspector struct {
	// Members returns the IDs of all members, sorted.
	Members func() []string
	// Request passes a request to HandleRequest of a member, which may be this node.
	Request func(ctx context.Context, id string, request []byte) ([]byte, error)
	// Resolvers returns the resolvers that find the name servers of parent zones.
	Resolvers func() []netip.AddrPort
	// Nodes returns the status of all nodes. It may be nil.
	Nodes func(context.Context) []monitor.NodeStatus
	// Verified is called with the result of each verification of a delegation, without its time. It may be nil.
	Verified func(ctx context.Context, apex record.Name, seen parent.Observation)

	// ServesDNS reports whether this node answers queries. Otherwise, the functions below are not
	// called.
	ServesDNS bool
	// Statistics returns the recorder of this node, or nil while it starts.
	Statistics func() *statistics.Recorder
	// Top returns the recorder of this node, or nil if it is disabled.
	Top func() *tail.TopRecorder
	// Respond returns this node's response to a DNS query from a client, which may be the zero Addr.
	Respond func(query []byte, from netip.Addr) []byte

	// queryKeys replaces parent.Keys in tests, whose servers cannot have port 53.
	queryKeys func(context.Context, record.Name, []netip.AddrPort) ([][]byte, uint32, error)

	delegationChecks atomic.Int32 // number of running checks
}

// request is sent to other nodes. One of Statistics, Top and Query is set.
type request struct {
	Statistics string     `json:"statistics,omitempty"` // name of a period
	Top        string     `json:"top,omitempty"`        // name of a period
	Query      []byte     `json:"query,omitempty"`
	From       netip.Addr `json:"from,omitzero"`
}

// response is the result of a request.
type response struct {
	NoDNS     bool                  `json:"no_dns,omitempty"` // the node answers no queries
	Intervals []statistics.Interval `json:"intervals,omitempty"`
	Top       *tail.TopLists        `json:"top,omitempty"` // nil: disabled
	Message   []byte                `json:"message,omitempty"`

	node string
	err  error
}

// HandleRequest answers a request of a member.
func (in *Inspector) HandleRequest(b []byte) ([]byte, error) {
	var req request
	if err := json.Unmarshal(b, &req); err != nil {
		return nil, fmt.Errorf("invalid request: %w", err)
	}

	if !in.ServesDNS {
		return json.Marshal(response{NoDNS: true})
	}
	recorder := in.Statistics()
	if recorder == nil {
		return nil, errors.New("the node is still starting")
	}

	var out response
	if p, ok := statistics.PeriodNamed(req.Statistics); ok {
		out.Intervals = recorder.Intervals(p)
	} else if p, ok := statistics.PeriodNamed(req.Top); ok {
		if top := in.Top(); top != nil {
			lists := top.Lists(p.Span)
			out.Top = &lists
		}
	} else {
		out.Message = in.Respond(req.Query, req.From)
		if out.Message == nil {
			return nil, errors.New("the node does not support this request")
		}
	}
	return json.Marshal(out)
}

// requestAll sends a request to nodes concurrently. It returns their responses in the same order,
// without the nodes that answer no queries.
func (in *Inspector) requestAll(ctx context.Context, ids []string, req request) (out []response) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()

	responses := make([]response, len(ids))
	var calls sync.WaitGroup
	for i, id := range ids {
		calls.Go(func() {
			r := &responses[i]
			r.err = in.requestOne(ctx, id, req, r)
			if errors.Is(r.err, context.DeadlineExceeded) {
				r.err = fmt.Errorf("no response within %v", nodeTimeout)
			}
			r.node = id
		})
	}
	calls.Wait()

	for _, r := range responses {
		if !r.NoDNS {
			out = append(out, r)
		}
	}
	return out
}

// requestOne sends a request to a node, and decodes its response into r.
func (in *Inspector) requestOne(ctx context.Context, id string, req request, r *response) error {
	encoded, err := json.Marshal(req)
	if err != nil {
		return err
	}

	reply, err := in.Request(ctx, id, encoded)
	if err != nil {
		return err
	}
	return json.Unmarshal(reply, r)
}

// errorText returns the error of the request, or "".
func (r *response) errorText() string {
	if r.err == nil {
		return ""
	}
	return r.err.Error()
}

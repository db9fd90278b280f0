package zonetest

import (
	"context"
	"sync"
	"testing"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Proposer applies changes directly to a store, like a cluster at the feature level of that store.
type Proposer struct {
	*storetest.Store
	mu sync.Mutex // serializes proposals
}

// NewProposer returns a Proposer with a store without zones, at the current feature level.
func NewProposer(tb testing.TB) *Proposer {
	tb.Helper()
	return &Proposer{Store: storetest.New(tb)}
}

// Propose implements operator.Proposer. It applies the changes as one entry.
func (p *Proposer) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	level := p.Current().Level
	var entry []record.Change
	for _, change := range changes {
		adapted, required := change.AtLevel(level)
		if required > level {
			return nil, clusterinfo.ErrLevel
		}
		entry = append(entry, adapted)
	}
	return p.Apply(entry...), nil
}

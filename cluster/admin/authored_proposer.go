package admin

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// As returns a Proposer that proposes changes as a caller.
func (s *Server) As(caller Caller) Proposer {
	return &authoredProposer{s.proposer, caller}
}

type authoredProposer struct {
	Proposer
	caller Caller
}

func (p *authoredProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	ctx = WithCaller(ctx, p.caller)
	for i := range changes {
		if changes[i].ID == (record.RequestID{}) {
			changes[i].ID = newRequestID()
		}
	}
	authored := slices.Clone(changes) // the caller may propose its changes again, which must not add the author twice
	for i := range authored {
		setAuthor(ctx, &authored[i])
	}
	return p.Proposer.Propose(ctx, authored)
}

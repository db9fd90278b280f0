package operator

import (
	"context"

	"github.com/eider-dns/eider/store/record"
)

// Deprecated: Use AddTo.
func (o ChangeOptions) Mark(c *record.Change) { o.AddTo(c) }

// Deprecated: Use WrapProposer.
func (o ChangeOptions) Through(p Proposer) Proposer { return o.WrapProposer(p) }

// Deprecated: Use CheckGuardPermission.
func MayPropose(ctx context.Context, changes []record.Change) error {
	return CheckGuardPermission(ctx, changes)
}

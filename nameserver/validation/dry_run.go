package validation

import (
	"context"
	"log/slog"

	"github.com/eider-dns/eider/store"
)

// DryRun returns a Validator for the changes of one request on the state of a preview. It has only
// the method Propose, does not affect the log and the statistics, and need not be closed.
func (v *Validator) DryRun(ctx context.Context, state func() *store.View) *Validator {
	out := &Validator{options: v.options, ctx: ctx, isDryRun: true}
	out.options.View, out.options.Log = state, slog.New(slog.DiscardHandler)
	out.options.CatchUp = func(context.Context) error { return nil }
	out.noSearch.Store(true)
	return out
}

package audit

import (
	"context"

	"github.com/eider-dns/eider/store/record"
)

// Deprecated: Use PrepareSwitch.
func (l *Log) Next(path string) (activate func(), err error) { return l.PrepareSwitch(path) }

// Deprecated: Use LogAction.
func (l *Log) Act(ctx context.Context, action string, index uint64, err error) {
	l.LogAction(ctx, action, index, err)
}

// Deprecated: Use LogChanges.
func (l *Log) Changes(ctx context.Context, changes []record.Change, results []record.Result, err error) {
	l.LogChanges(ctx, changes, results, err)
}

package console

import (
	"context"
	"slices"
)

type importWaitKey struct{}

// WithImportWait returns a context in which lines that change records also wait for the zone files of
// a starting node, or fail with the error of wait.
func WithImportWait(ctx context.Context, wait func() error) context.Context {
	return context.WithValue(ctx, importWaitKey{}, wait)
}

// waitForData waits until a starting node has the data from which the changes of a batch are built.
// Other lines, such as STATUS, do not wait.
func (s *lineSession) waitForData(ctx context.Context, batch []Line) error {
	if s.hasData || s.console.WaitForData == nil || !slices.ContainsFunc(batch, changesRecords) {
		return nil
	}

	limited, cancel := context.WithTimeout(ctx, s.console.Timeout())
	defer cancel()
	if err := s.console.WaitForData(limited); err != nil {
		return err
	}

	if waitForImport, ok := ctx.Value(importWaitKey{}).(func() error); ok {
		if err := waitForImport(); err != nil {
			return err
		}
	}

	s.hasData = true
	return nil
}

// changesRecords includes COMMIT, since the lines of a transaction are queued even if their wait fails.
func changesRecords(line Line) bool {
	cmd, err := parseLine(line.Text)
	return err == nil && slices.Contains([]verb{verbAdd, verbRemove, verbSet, verbTTL, verbCommit}, cmd.verb)
}

package historycmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/record"
)

// FormatEvent returns the line of `eider changes --all` for an entry with an event.
func FormatEvent(e *history.ChangeEntry) string {
	line := fmt.Sprintf("%s index=%d", e.Time.Format(time.RFC3339), e.Index)
	if e.Zone != "" {
		line += " zone=" + e.Zone
	}
	line += fmt.Sprintf(" by=%q %s %s", output.OrDash(e.By), strings.TrimSpace(e.Event.Kind+" "+e.Event.Name), e.Event.Action)
	if e.Event.Before != "" {
		line += fmt.Sprintf(" before=%q", e.Event.Before)
	}
	if e.Event.After != "" {
		line += fmt.Sprintf(" after=%q", e.Event.After)
	}
	return line
}

// errEventFound ends the search of hintAtEvents.
var errEventFound = errors.New("found an event")

// hintAtEvents prints a hint if --all would add entries that match a filter.
func hintAtEvents(ctx context.Context, c *cli.Context, node *client.Client, f history.Filter) {
	f.All, f.Diff = true, false // with the same limit, the list covers at most the same period
	_, err := node.Changes(ctx, f, func(e history.ChangeEntry) error {
		if e.Event != nil {
			return errEventFound
		}
		return nil
	})
	if errors.Is(err, errEventFound) {
		output.Notice(c, "settings, access or members also changed in this period; add --all to list these changes")
	}
}

// warnNoEvents explains why --all adds nothing below record.EventLevel.
func warnNoEvents(ctx context.Context, c *cli.Context, node *client.Client) {
	if status, err := node.Status(ctx); err == nil && status.ClusterLevel < record.EventLevel {
		output.Notice(c, "--all: the cluster records only changes of records until its upgrade to this release is finished")
	}
}

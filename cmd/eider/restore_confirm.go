package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/restore"
)

// confirmRestore asks a user at a terminal before existing zones are replaced or deleted.
func confirmRestore(ctx context.Context, c *cli.Context, r *restore.Restorer, node *client.Client) error {
	if !mayAsk(c) {
		return nil
	}
	replaced, deleted, err := r.AffectedZones(ctx, node)
	if err != nil {
		return err
	}
	var actions []string
	if len(replaced) > 0 {
		actions = append(actions, "replace "+operator.Count(len(replaced), "existing zone")+" ("+listSome(replaced)+")")
	}
	if len(deleted) > 0 {
		actions = append(actions, "delete "+operator.Count(len(deleted), "zone")+" ("+listSome(deleted)+")")
	}
	if len(actions) == 0 {
		return nil
	}
	fmt.Fprintf(promptWriter(c), "eider: the backup of %s will %s; --dry-run shows the differences\n",
		r.File().Made.Format("2006-01-02 15:04 MST"), strings.Join(actions, " and "))
	if promptChoice(ctx, c, "Restore it? [y]es or [n]o?", "yn") != 'y' {
		return errors.New("nothing was changed, since the restore was not confirmed")
	}
	return nil
}

// mayAsk reports whether a user at a terminal can confirm a change, and has not done so with --yes.
func mayAsk(c *cli.Context) bool {
	return !c.Bool("yes") && dryRunOf(c) == nil && isInteractive(c.App.Reader) && isInteractive(unescaped(c.App.Writer))
}

// isInteractive is like isTerminal, but false for the null device, which cron and systemd provide.
func isInteractive(stream any) bool {
	f, ok := stream.(*os.File)
	if !ok || !isTerminal(f) {
		return false
	}
	info, err := f.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && !os.SameFile(info, null)
}

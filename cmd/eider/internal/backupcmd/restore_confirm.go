package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/cmd/eider/internal/restore"
)

// confirmRestore asks a user at a terminal before existing zones are replaced or deleted.
func confirmRestore(ctx context.Context, c *cli.Context, r *restore.Restorer, node *client.Client) error {
	if !output.MayAsk(c) {
		return nil
	}
	replaced, deleted, err := r.AffectedZones(ctx, node)
	if err != nil {
		return err
	}
	var actions []string
	if len(replaced) > 0 {
		actions = append(actions, "replace "+operator.Count(len(replaced), "existing zone")+" ("+output.ListSome(replaced)+")")
	}
	if len(deleted) > 0 {
		actions = append(actions, "delete "+operator.Count(len(deleted), "zone")+" ("+output.ListSome(deleted)+")")
	}
	if len(actions) == 0 {
		return nil
	}
	fmt.Fprintf(output.PromptWriter(c), "eider: the backup of %s will %s; --dry-run shows the differences\n",
		r.File().Made.Format("2006-01-02 15:04 MST"), strings.Join(actions, " and "))
	if output.PromptChoice(ctx, c, "Restore it? [y]es or [n]o?", "yn") != 'y' {
		return errors.New("nothing was changed, since the restore was not confirmed")
	}
	return nil
}

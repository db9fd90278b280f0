package main

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

// exitPartlyUndone is the exit status of an undo or a rollback if later changes prevented a part of it.
const exitPartlyUndone = 3

func undoCommand() *cli.Command {
	return clientCommand("undo", "reverse a change of the history", "CHANGE",
		helpText("CHANGE is the number that `eider changes` shows as change=. "+
			"The undo restores records with their owners, leases and comments.\n"+
			"It keeps later changes. If one has modified the same records, their RRset stays as it is, and the exit status is 3.",
			"eider undo 812 --dry-run",
			"eider undo 812",
			"eider undo 813 --owner git"),
		connectionFlags(recordFlags(timeoutFlag(defaultTimeout), jsonFlag())...),
		parseUndo, undoChange)
}

func parseUndo(c *cli.Context) (uint64, error) {
	if err := checkArgs(c, 1, 1, "CHANGE"); err != nil {
		return 0, err
	}
	number, err := admin.ParseChangeNumber(c.Args().First())
	if err != nil {
		return 0, usageErrorf(c, "%v", err)
	}
	return number, nil
}

func undoChange(ctx context.Context, c *cli.Context, node *client.Client, number uint64) error {
	done, err := node.Undo(ctx, number, changeOptions(c))
	if err != nil {
		return err
	}
	if done.Status == record.Unchanged.String() && done.Note == "" {
		done.Note = "nothing to undo: the records of the change were already reverted or replaced, or the cluster generates them"
	}
	return finishRestoring(c, node, done)
}

// finishRestoring prints the result of an undo or a rollback, and returns its exit status.
func finishRestoring(c *cli.Context, node *client.Client, done client.ChangeResult) error {
	if err := printChangeDone(c, done, fmt.Sprintf("%s index=%d", done.Status, done.Index)); err != nil {
		return err
	}
	if err := waitForSecondaries(c, node, zoneSerials(done.Zones)...); err != nil || len(done.NotUndone) == 0 {
		return err
	}
	return statusError(exitPartlyUndone)
}

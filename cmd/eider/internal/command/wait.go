package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

// WaitForSecondaries waits up to --wait until all secondaries have the changed zones. It returns an
// error if some have not, although the change itself succeeded.
func WaitForSecondaries(c *cli.Context, node *client.Client, zones ...output.ZoneSerial) error {
	if !c.IsSet("wait") || c.Bool("dry-run") {
		return nil
	}
	end := time.Now().Add(c.Duration("wait"))
	ctx, cancel := context.WithDeadline(c.Context, end.Add(option.DefaultTimeout)) // --timeout was for the change
	defer cancel()
	var lacking []string
	for _, z := range zones {
		q := url.Values{"zone": {z.Zone}, "within": {max(time.Until(end), 0).String()}}
		if z.Serial != 0 { // 0 stands for the current serial
			q.Set("serial", strconv.FormatUint(uint64(z.Serial), 10))
		}
		done, err := client.RouteAwaitSecondaries.Call(ctx, node, q, client.NoBody{})
		switch {
		case err != nil:
			return fmt.Errorf("the change succeeded, but the state of the secondaries is unknown: %w", err)
		case done.Error != "":
			return fmt.Errorf("the change succeeded, but the state of the secondaries is unknown: %s", done.Error)
		}
		for _, r := range done.Lacking {
			lacking = append(lacking, fmt.Sprintf("%s at %s (%s)", r.Zone, r.Secondary, r.Why))
		}
	}
	if lacking == nil {
		return nil
	}
	more := ""
	if n := len(lacking) - maxListedSecondaries; n > 0 {
		lacking, more = lacking[:maxListedSecondaries], fmt.Sprintf(", and %d more", n)
	}
	return errors.New("the change succeeded, but some secondaries are still behind after " + c.Duration("wait").String() +
		": " + strings.Join(lacking, ", ") + more + "; `eider zone propagation` lists the secondaries that are behind")
}

// maxListedSecondaries is the maximum number of secondaries in an error.
const maxListedSecondaries = 10

// FinishRestoring prints the result of an undo or a rollback, and returns its exit status.
func FinishRestoring(c *cli.Context, node *client.Client, done client.ChangeResult) error {
	if err := output.ChangeResult(c, done, fmt.Sprintf("%s index=%d", done.Status, done.Index)); err != nil {
		return err
	}
	if err := WaitForSecondaries(c, node, output.ZoneSerials(done.Zones)...); err != nil || len(done.NotUndone) == 0 {
		return err
	}
	return exit.StatusError(exit.PartlyUndone)
}

package command

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/sleep"
)

// CheckCanConfirm returns a usage error if --json would hide what ConfirmListed asks about.
func CheckCanConfirm(c *cli.Context) error {
	if c.Bool("json") && !c.Bool("yes") && output.DryRunOf(c) == nil {
		return cmdline.Errorf(c, "--json requires --yes or --dry-run")
	}
	return nil
}

// ConfirmListed asks the user about the changes that a command has listed. Without a terminal, it requires
// --yes or --dry-run.
func ConfirmListed(c *cli.Context, question string) error {
	switch {
	case c.Bool("yes") || output.DryRunOf(c) != nil:
		return nil
	case !output.MayAsk(c):
		return errors.New("nothing was changed: cannot ask for confirmation without a terminal; " +
			"add --yes to proceed, or --dry-run to test the command")
	case output.PromptChoice(c.Context, c, question+" [y]es or [n]o?", "yn") != 'y':
		return errors.New("nothing was changed, since it was not confirmed")
	}
	return nil
}

const (
	// electionWait is the time for which RepeatDuringElection repeats a request.
	electionWait  = 30 * time.Second
	electionPause = 200 * time.Millisecond
)

// RepeatDuringElection calls send until the cluster has a leader again. The request must be safe to repeat.
func RepeatDuringElection(ctx context.Context, send func() error) error {
	return sleep.Retry(ctx, electionPause, electionWait, IsUnavailable, send)
}

// IsUnavailable reports whether a request failed for lack of a leader. It may have been applied.
func IsUnavailable(err error) bool {
	if response, ok := errors.AsType[*client.RequestError](err); ok {
		return response.Status == http.StatusServiceUnavailable || response.Status == http.StatusGatewayTimeout
	}
	return errors.Is(err, operator.ErrUnknown) || errors.Is(err, operator.ErrNoLeader)
}

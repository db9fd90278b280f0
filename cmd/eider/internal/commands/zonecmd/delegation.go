package zonecmd

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// delegationTimeout is the time limit for one zone. It exceeds the time for which a node waits for other servers.
	delegationTimeout = 40 * time.Second
	// parallelDelegations is the number of zones that are verified at once. A node allows four, so one
	// remains for other users.
	parallelDelegations = 3
	// busyNodePause is the time before a request is repeated that has exceeded that limit.
	busyNodePause = 250 * time.Millisecond
	// exitUnknown is the exit status if a parent zone did not respond, as for Nagios plugins.
	exitUnknown = 3
)

func zoneDelegationCommand() *cli.Command {
	return command.Client(command.Reads, "delegation", "compare zones with their delegations", "ZONE...",
		command.Help("The node compares the NS, glue and DS records at the name servers of the parent zone with each zone.\n"+
			"Once a delegation was right or unconfirmed, the leader verifies it daily, unless the zone has parent=off; "+
			"`eider cluster health` warns if it becomes wrong.\n"+
			command.ZonesFromInputHelp+"\n"+
			"Status 0: all match, or there are only warnings. Status 1: an error. Status 3: a parent zone could not be reached.",
			"eider zone delegation example.com",
			"eider zone list --primary | eider zone delegation -",
			"eider zone delegation --json example.com example.org | jq -r .status"),
		option.ConnectionFlags(
			&cli.DurationFlag{Name: "timeout", Usage: "time limit `DURATION` for all zones", DefaultText: "40s for each"},
			option.JSONFlag()),
		parseZoneNames, verifyDelegations)
}

func parseZoneNames(c *cli.Context) (zones []record.Name, err error) {
	if command.ReadsZones(c) {
		return command.ParseZones(c, 1, 1, "either - or names of zones")
	}
	if err := cmdline.CheckArgs(c, 1, -1, "ZONE"); err != nil {
		return nil, err
	}

	for _, text := range c.Args().Slice() {
		apex, err := cmdline.ParseName(c, "ZONE", text)
		if err != nil {
			return nil, err
		}
		zones = append(zones, apex)
	}
	return zones, nil
}

// zoneDelegation is the output with --json for one zone.
type zoneDelegation struct {
	Zone string `json:"zone"`
	inspect.DelegationReport
}

func verifyDelegations(ctx context.Context, c *cli.Context, node *client.Client, zones []record.Name) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	verifier := startDelegationVerifier(ctx, node, zones)

	if command.ReadsZones(c) {
		return verifyListedDelegations(ctx, c, verifier, zones)
	}

	hasStatus := map[string]bool{}
	for _, apex := range zones {
		report, err := verifier.report(ctx, apex)

		// A wrong name must not keep the other zones from being verified.
		if _, ok := errors.AsType[*client.RequestError](err); ok && len(zones) > 1 {
			output.Notice(c, "zone delegation: %s: %v", apex, err)
			hasStatus[inspect.StatusError] = true
			continue
		}
		if err != nil {
			return err
		}

		hasStatus[report.Status] = true
		if err := printDelegation(c, zoneDelegation{apex.String(), report}); err != nil {
			return err
		}
	}

	switch {
	case hasStatus[inspect.StatusError]:
		return exit.QuietError{}
	case hasStatus[inspect.StatusUnknown]:
		return exit.StatusError(exitUnknown)
	}
	return nil
}

// verifyListedDelegations is verifyDelegations for the zones from standard input.
func verifyListedDelegations(ctx context.Context, c *cli.Context, verifier *delegationVerifier, zones []record.Name) error {
	isUnknown := false
	verify := func(ctx context.Context, c *cli.Context, _ *client.Client, apex record.Name) error {
		report, err := verifier.report(ctx, apex)
		if err != nil {
			return err
		}
		if err := printDelegation(c, zoneDelegation{apex.String(), report}); err != nil {
			return err
		}

		switch report.Status {
		case inspect.StatusError:
			return errors.New("the delegation is wrong")
		case inspect.StatusUnknown:
			isUnknown = true
			operator.Warn(ctx, "the parent zone could not be reached")
		case inspect.StatusWarning:
			operator.Warn(ctx, "the delegation has warnings")
		}
		return nil
	}

	err := command.ForEachZone{Request: verify}.Run(ctx, c, verifier.node, zones)
	if err == nil && isUnknown {
		return exit.StatusError(exitUnknown)
	}
	return err
}

// delegationVerifier verifies several zones at once, ahead of a caller that reports them in order.
type delegationVerifier struct {
	node    *client.Client
	pending map[record.Name]*verification // not yet returned by report
}

// verification is the request for one zone. report and err are valid once done is closed.
type verification struct {
	apex   record.Name
	done   chan struct{}
	report inspect.DelegationReport
	err    error
}

// startDelegationVerifier starts to verify zones in the background. The end of ctx cancels the requests.
func startDelegationVerifier(ctx context.Context, node *client.Client, zones []record.Name) *delegationVerifier {
	v := &delegationVerifier{node: node, pending: map[record.Name]*verification{}}
	queue := make(chan *verification, len(zones))
	for _, apex := range zones {
		v.pending[apex] = &verification{apex: apex, done: make(chan struct{})}
		queue <- v.pending[apex]
	}
	close(queue)

	for range parallelDelegations {
		go func() {
			for next := range queue {
				next.report, next.err = verifyDelegation(ctx, node, next.apex)
				close(next.done)
			}
		}()
	}
	return v
}

// report waits for the result of a zone. A further call for that zone repeats the request.
func (v *delegationVerifier) report(ctx context.Context, apex record.Name) (inspect.DelegationReport, error) {
	started, ok := v.pending[apex]
	if !ok {
		return verifyDelegation(ctx, v.node, apex)
	}

	delete(v.pending, apex)
	<-started.done
	return started.report, started.err
}

// verifyDelegation verifies one zone. It waits while the node verifies too many others.
func verifyDelegation(ctx context.Context, node *client.Client, apex record.Name) (report inspect.DelegationReport, err error) {
	isBusy := func(err error) bool {
		response, ok := errors.AsType[*client.RequestError](err)
		return ok && response.Status == http.StatusTooManyRequests
	}

	err = sleep.Retry(ctx, busyNodePause, delegationTimeout, isBusy, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, delegationTimeout)
		defer cancel()
		report, err = client.RouteDelegation.Call(ctx, node, url.Values{"zone": {apex.String()}}, client.NoBody{})
		return err
	})
	return report, err
}

func printDelegation(c *cli.Context, d zoneDelegation) error {
	if c.Bool("json") {
		return output.JSON(c, d)
	}

	output.Line(c, "%s %s", d.Zone, d.Status)
	for _, check := range d.Checks {
		output.Line(c, "  %-7s  %s", check.Status, check.Text)
	}

	for _, server := range d.Servers {
		if server.Error != "" {
			output.Line(c, "  %-7s  %s: %s", "failed", server.Name, server.Error)
		}
	}
	return nil
}

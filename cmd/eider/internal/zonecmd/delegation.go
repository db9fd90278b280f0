package zonecmd

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/inspect"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/record"
)

const (
	// delegationTimeout is the time limit for one zone. It exceeds the time for which a node waits for other servers.
	delegationTimeout = 40 * time.Second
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
	if command.ReadsZones(c) {
		return verifyListedDelegations(ctx, c, node, zones)
	}

	hasStatus := map[string]bool{}
	for _, apex := range zones {
		report, err := verifyDelegation(ctx, node, apex)

		// A wrong name must not keep the other zones from being verified.
		var refused *client.RequestError
		if errors.As(err, &refused) && len(zones) > 1 {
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
func verifyListedDelegations(ctx context.Context, c *cli.Context, node *client.Client, zones []record.Name) error {
	isUnknown := false
	verify := func(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
		report, err := verifyDelegation(ctx, node, apex)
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

	err := command.ForEachZone{Request: verify}.Run(ctx, c, node, zones)
	if err == nil && isUnknown {
		return exit.StatusError(exitUnknown)
	}
	return err
}

func verifyDelegation(ctx context.Context, node *client.Client, apex record.Name) (inspect.DelegationReport, error) {
	ctx, cancel := context.WithTimeout(ctx, delegationTimeout)
	defer cancel()

	return client.RouteDelegation.Call(ctx, node, url.Values{"zone": {apex.String()}}, client.NoBody{})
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

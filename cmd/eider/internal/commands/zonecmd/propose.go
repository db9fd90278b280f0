package zonecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
)

// changedZones returns the zones whose serials changed, or else those whose settings changed:
// secondaries may now be notified of them.
func changedZones(change *record.Change, changed []output.ZoneSerial) []output.ZoneSerial {
	hasNoSerial := len(changed) == 0
	isListed := map[string]bool{}
	for _, z := range changed {
		isListed[strings.ToLower(z.Zone)] = true
	}

	for _, op := range change.Ops {
		// A result names a limited number of zones, and a large network has more.
		isAwaited := op.Kind == record.OpZoneCreate || (op.Kind == record.OpZoneSetting && hasNoSerial)
		if zone := op.Name.Lower().String(); isAwaited && !isListed[zone] {
			isListed[zone] = true
			changed = append(changed, output.ZoneSerial{Zone: zone})
		}
	}
	return changed
}

// withMemberships adds the zones that join a catalog whose secondaries they notify, and that catalog,
// to the zones for --wait. A result may list only one of the two.
func withMemberships(c *cli.Context, node *client.Client, ops []record.Op, zones []output.ZoneSerial) []output.ZoneSerial {
	for _, op := range ops {
		setsMember := op.Kind == record.OpZoneSetting && op.Type == record.ZoneMember
		mayJoin := setsMember || op.Kind == record.OpZoneCreate || op.Kind == record.OpZoneUndelete
		if !mayJoin || !c.IsSet("wait") {
			continue
		}
		catalog, _, _ := strings.Cut(command.ZoneSetting(c, node, op.Name.String(), "member"), ",")
		if catalog == "" || !record.Feed(command.ZoneSetting(c, node, catalog, "feed")).Notifies() {
			continue
		}
		for _, zone := range []string{catalog, op.Name.String()} {
			if !slices.ContainsFunc(zones, func(z output.ZoneSerial) bool { return strings.EqualFold(z.Zone, zone) }) {
				zones = append(zones, output.ZoneSerial{Zone: zone})
			}
		}
	}
	return zones
}

// proposeZoneChange is proposeChange for callers that do not need the status.
func proposeZoneChange(ctx context.Context, c *cli.Context, node *client.Client, ops []record.Op) error {
	_, err := proposeChange(ctx, c, node, ops)
	return err
}

// proposeChange proposes operations as one change and prints the result. With --wait it then waits
// for the secondaries.
func proposeChange(
	ctx context.Context, c *cli.Context, node *client.Client, ops []record.Op, pre ...record.Precondition,
) (record.Status, error) {
	change := record.Change{Pre: pre, Ops: ops}
	results, err := option.OfChange(c).WrapProposer(node).Propose(ctx, []record.Change{change})
	if err != nil {
		return 0, err
	}
	res := &results[0]
	if res.Status == record.NotFound && ops[0].Kind == record.OpZoneSetting { // a setting to remove was not set
		res.Status = record.Unchanged
	}
	a := output.Answer{Status: res.Status.String(), Index: res.Index, Change: res.Change, Reason: res.Reason}
	for _, z := range res.Zones {
		a.Zones = append(a.Zones, output.ZoneSerial{Zone: z.Zone.String(), Serial: z.Serial})
	}
	if res.Status == record.NotFound && a.Reason == "" {
		a.Reason = "no such zone; `eider zone list` lists the existing zones, and with --deleted those that can be restored"
	}
	line := output.FormatResult(fmt.Sprintf("%s index=%d", a.Status, a.Index), a.Zones, a.Change, a.Reason)
	if err := output.Result(c, a, line); err != nil {
		return res.Status, err
	}
	return res.Status, command.WaitForSecondaries(c, node, withMemberships(c, node, ops, changedZones(&change, a.Zones))...)
}

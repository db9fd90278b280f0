package recordcmd

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

func Owner() *cli.Command {
	selection := func() []cli.Flag {
		return option.RequestFlags(option.ZoneNameFlag("only records in `ZONE`"), option.BoolFlag("below", "include all names below NAME"),
			option.StringFlag("type", "only records of `TYPE`"), option.StringFlag("from", "only records of the former `OWNER`"),
			option.BoolFlag("force", "also change records that have another owner; implied by --from"))
	}
	return command.Group("owner", "list and change the owners of records",
		command.Client(command.Reads, "list", "list owners, or the records of one owner", "[ZONE]",
			command.Help("LEASED is the number of records that expire. Leased records without an owner are listed under \"-\".",
				"eider owner list",
				"eider owner list example.com --owner key:external-dns"),
			option.RequestFlags(option.StringFlag("owner", "list the records of `OWNER` and when they expire")),
			cmdline.OptionalZoneArg, listOwners),
		command.Client(command.ChangesZones, "set", "give existing records an owner", "OWNER [NAME [TYPE]]",
			command.Help("OWNER is a name, key:NAME, token:NAME or user:NAME. Select the records with NAME, --zone or --from.\n"+
				"Records, leases and serials do not change. Many records take several changes; "+
				"you can repeat the command after an interruption.",
				"eider owner set key:external-dns shop.example.com",
				"eider owner set git --zone example.com",
				"eider owner set key:dhcp-new --from key:dhcp"),
			selection(), parseOwnerSet, changeOwner),
		command.Client(command.ChangesZones, "release", "remove the owner of records", "[NAME [TYPE]]",
			command.Help("Select the records with NAME, --zone or --from. The records and their leases stay.",
				"eider owner release --from key:old-dhcp",
				"eider owner release --force shop.example.com A"),
			selection(), parseOwnerRelease, changeOwner))
}

func listOwners(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	if c.IsSet("owner") {
		id, err := operator.ParseOwnerFilter(c.String("owner"))
		if err != nil {
			return cmdline.Errorf(c, "--%v", err)
		}
		return listOwnedRecords(ctx, c, node, apex, id)
	}
	get := func(node *client.Client, ctx context.Context) ([]client.OwnerCount, error) {
		return node.Owners(ctx, apex)
	}
	return command.PrintList(get, "ZONE\tOWNER\tRECORDS\tLEASED", func(o *client.OwnerCount) string {
		return fmt.Sprintf("%s\t%s\t%d\t%d", o.Zone, output.OrDash(string(o.Owner)), o.Records, o.Leased)
	})(ctx, c, node, struct{}{})
}

// listOwnedRecords prints the served records of an owner, and the number of its disabled records.
func listOwnedRecords(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, id record.OwnerID) error {
	listed, err := printRecords(ctx, c, node, client.Filter{Zone: apex, OwnerID: id})
	if err != nil {
		return err
	}
	counts, err := node.Owners(ctx, apex)
	if err != nil {
		return err
	}
	switch disabled := ownedRecords(counts, id) - listed; {
	case disabled > 0:
		output.Notice(c, "not shown: %s, which only the web interface and the HTTP API list", phrase.Count(disabled, "disabled record"))
	case listed == 0 && !c.Bool("json"):
		return errNoRecord
	}
	return nil
}

// ownedRecords returns the number of records of an owner in all zones of a list.
func ownedRecords(counts []client.OwnerCount, id record.OwnerID) (records int) {
	for _, count := range counts {
		if count.Owner == id {
			records += count.Records
		}
	}
	return records
}

func parseOwnerSet(c *cli.Context) (change client.OwnerChange, err error) {
	if err := cmdline.CheckArgs(c, 1, 3, "OWNER"); err != nil {
		return change, err
	}
	if _, err := operator.ParseOwner(c.Args().First()); err != nil {
		return change, cmdline.Errorf(c, "%w", err)
	}
	change, err = parseOwnerSelection(c, 1)
	change.To = c.Args().First()
	return change, err
}

func parseOwnerRelease(c *cli.Context) (client.OwnerChange, error) {
	if err := cmdline.CheckArgs(c, 0, 2, "[NAME [TYPE]]"); err != nil {
		return client.OwnerChange{}, err
	}
	return parseOwnerSelection(c, 0)
}

// parseOwnerSelection returns the selected records; NAME is the argument at the index first.
func parseOwnerSelection(c *cli.Context, first int) (change client.OwnerChange, err error) {
	args, err := argumentsOf(c)
	if err != nil {
		return change, err
	}
	args.words = args.words[first:]

	f, err := parseRecordFilter(c, args)
	switch {
	case err != nil:
		return change, err
	case len(args.words) > 0 && f.Name == "", len(args.words) > 1 && f.Type == 0: // probably an unset shell variable
		return change, cmdline.Errorf(c, "NAME and TYPE must not be empty")
	case f.Zone == "" && f.Name == "" && !c.IsSet("from"):
		return change, cmdline.Errorf(c, "no records are selected; give a NAME, --zone or --from")
	}

	if f.Below && len(f.Name) < len(f.Zone) && f.Zone.In(f.Name) {
		output.Notice(c, "%s is above the zone %s, so all its names are selected", f.Name, f.Zone)
	}

	change = client.OwnerChange{Below: f.Below, From: c.String("from")}
	if f.Zone != "" {
		change.Zone = f.Zone.String()
	}
	if f.Name != "" {
		change.Name = f.Name.String()
	}
	if f.Type != 0 {
		change.Type = zonefile.TypeString(f.Type)
	}
	return change, nil
}

func changeOwner(ctx context.Context, c *cli.Context, node *client.Client, change client.OwnerChange) error {
	total := client.OwnerChangeResult{Status: record.Unchanged.String(), More: true}
	for total.More {
		res, err := node.ChangeOwner(ctx, change, c.Bool("force") || change.From != "")
		if err != nil && total.Records > 0 {
			err = fmt.Errorf("%w; %s already changed, and you can repeat the command", err, phrase.Count(total.Records, "record"))
		}
		if err != nil {
			return err
		}

		change.Start = res.Next
		total.Index = res.Index
		total.More = res.More
		if res.Status == record.OK.String() {
			total.Change = res.Change
			if total.Records > 0 { // no single undo reverses several changes
				total.Change = 0
			}
			total.Status = res.Status
			total.Records += res.Records
		}
	}

	if total.Records == 0 {
		output.Warning(c, "no record matches, or all already have this owner; check with `eider record list`")
	}

	if c.Bool("json") {
		return output.JSON(c, total)
	}
	output.Line(c, "%s index=%d records=%d%s", total.Status, total.Index, total.Records, output.FormatChangeNumber(total.Change))
	return nil
}

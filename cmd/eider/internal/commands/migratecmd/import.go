// Package migratecmd implements the commands for a migration from another server: import, compare and
// zone promote.
package migratecmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate"
	"github.com/eider-dns/eider/cluster/procedures/migrate/detect"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

func Import() *cli.Command {
	return command.Local(command.Changes, "import", "import zones, keys and access rules of another name server", "CONFIG",
		command.Help("CONFIG is named.conf (BIND), nsd.conf, knot.conf, pdns.conf (PowerDNS), "+
			"the SQLite database of PowerDNS or the address of its HTTP API.\n"+
			"The command reads CONFIG and its zones, shows the planned changes, "+
			"differences in behavior and unsupported settings, and asks for confirmation.\n"+
			"If the old server responds, its serials and DNSKEY records choose among the files and keys.\n"+
			"The old server is not changed, and serials are preserved. "+
			"Existing zones of the cluster are skipped, so you can repeat the command, for example after an interruption.",
			"eider import /etc/bind/named.conf --dry-run",
			"eider import /etc/bind/named.conf",
			"eider import /etc/bind/named.conf --follow 192.0.2.1",
			"eider import knot                                  # from the default path; also bind, nsd, powerdns",
			"eider import http://127.0.0.1:8081 --api-key-file key",
			"eider import --root /mnt/old /etc/bind/named.conf  # from files copied from another host"),
		option.ConnectionFlags(append(importCompareFlags(),
			option.BoolFlag("dry-run", "show the planned changes without making them; does not need a running node"),
			yesFlag(),
			option.StringFlag("follow", "then transfer the zones from the old server at `ADDR[@PORT][%KEY]`, until eider zone promote"),
			&cli.StringFlag{Name: "from", Usage: "`SERVER` software, if it cannot be detected: " + strings.Join(detect.Names(), ", ")},
			option.StringFlag("root", "`DIR` that corresponds to / in the configuration: a copy, or a chroot"),
			option.StringFlag("view", "import only the view `NAME` of named.conf"),
			option.StringFlag("api-key-file", "`FILE` with the API key of PowerDNS"),
			option.BoolFlag("unsigned", "import zones without the signatures that the server generates; remove their DS records first"),
			&cli.StringSliceFlag{
				Name: "ignore",
				Usage: "ignore the unsupported option or ACL element `WORD`, which would otherwise deny clients; " +
					"only for those that do not restrict access; comma-separated",
			},
			option.BoolFlag("open", "also import zones that existing access rules would open to clients that the old server denies"),
			&cli.StringSliceFlag{
				Name:  "without",
				Usage: "do not import access rules for `OPERATION`: transfer, update, notify, query; comma-separated",
			},
			option.OverrideFlag("override the guards of parent zones"),
			option.LenientFlag(),
			option.RetryFlag(30*time.Second),
			option.JSONFlag())...),
		importServer)
}

func importServer(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 1, 1, "CONFIG, the configuration file of a name server"); err != nil {
		return err
	}
	if err := checkImportCompare(c); err != nil {
		return err
	}

	follow, err := primaryFlag(c, "follow")
	if err != nil {
		return err
	}
	if c.IsSet("follow") && c.IsSet("view") && follow.Key == "" {
		return cmdline.Errorf(c, "--follow: the nodes might transfer another view; add %%KEY with a key that selects this one")
	}

	p, err := readOldConfig(c, c.Args().First(), c.String("from"))
	if err != nil {
		return explainZoneFile(c.Args().First(), err)
	}

	if !c.Bool("dry-run") {
		return dial.WithNode(c, func(ctx context.Context, node *client.Client) error {
			return runImport(ctx, c, node, p, follow)
		})
	}

	// A dry run also works without a node; node is then nil.
	node, err := dial.Node(c)
	switch {
	case errors.As(err, new(*cmdline.Error)): // such as an unknown context
		return err
	case err != nil:
		output.Notice(c, "import: no node responds, so the plan assumes an empty cluster; the cause: %v", err)
	default:
		defer node.Close()
	}
	return runImport(c.Context, c, node, p, follow)
}

// explainZoneFile replaces the error about a configuration if the file is a zone file.
func explainZoneFile(path string, err error) error {
	if !cmdline.IsFile(path) {
		return err
	}

	errFound := errors.New("found a record")
	options := zonefile.Options{Form: zonefile.RFC1035, Origin: record.Root, Part: true}
	if _, found := zonefile.ReadFile(path, options, func(zonefile.RR) error { return errFound }); !errors.Is(found, errFound) {
		return err
	}

	load := suggest.Command("eider zone load %v", path)
	if zoneload.OriginFromFileName(path) == "" {
		load = suggest.Command("eider zone load ZONE %v", path)
	}
	return fmt.Errorf("%s is a zone file, not the configuration of a name server; to create or replace its zone, run `%s`", path, load)
}

// readOldConfig reads the configuration of the old server, with the flags that import and promote share.
// server names its software; if it is empty, the file name decides.
func readOldConfig(c *cli.Context, config, server string) (*plan.Plan, error) {
	o := plan.Options{
		Files:    plan.Files{Root: c.String("root")},
		View:     c.String("view"),
		Unsigned: c.Bool("unsigned"),
		Ignore:   cmdline.SplitLists(c.StringSlice("ignore")),
	}
	addHost(c, &o)

	if path := c.String("api-key-file"); path != "" {
		const maxFile = 64 << 10
		key, err := usertext.ReadFile(path, maxFile)
		if err != nil {
			return nil, err
		}
		o.APIKey = strings.TrimSpace(string(key))
	}

	return detect.Read(config, server, o)
}

// primaryFlag returns the server in a flag, which is zero if the flag is not set.
func primaryFlag(c *cli.Context, name string) (secondary.Primary, error) {
	server, err := secondary.ParsePrimary(c.String(name))
	if err != nil && c.IsSet(name) {
		return server, cmdline.Errorf(c, "--%s: %w", name, err)
	}
	return server, nil
}

// progressInterval is the interval between progress messages.
const progressInterval = 5 * time.Second

// progressNotices returns a function that reports the progress of a step, at most once in progressInterval.
func progressNotices(c *cli.Context, prefix string) func(done, of int) {
	said := time.Now()
	return func(done, of int) {
		if time.Since(said) > progressInterval {
			said = time.Now()
			output.Notice(c, "%s%d of %d zones", prefix, done, of)
		}
	}
}

func yesFlag() cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"}
}

// confirm returns an error that starts with refusal, unless the user confirms the action or has set --yes.
func confirm(c *cli.Context, action, refusal string) error {
	unasked := cmdline.Errorf(c, "%s; use --yes to confirm, or --dry-run to only show the plan", refusal)
	switch {
	case c.Bool("yes"):
		return nil
	case !output.IsTerminal(c.App.Reader):
		return unasked
	}

	fmt.Fprintf(c.App.Writer, "\nProceed with the %s? [y/N] ", action)
	answers := make(chan string, 2)                                // room for both senders, so that neither blocks
	defer context.AfterFunc(c.Context, func() { answers <- "" })() // Ctrl-C does not end the read
	go func() {
		line, _ := bufio.NewReader(c.App.Reader).ReadString('\n')
		answers <- line
	}()

	answer := <-answers
	if answer == "" { // /dev/null looks like a terminal
		fmt.Fprintln(c.App.Writer)
		return unasked
	}
	if a := strings.ToLower(strings.TrimSpace(answer)); a != "y" && a != "yes" {
		return errors.New(refusal)
	}
	return nil
}

// runImport shows the plan, asks for confirmation, and carries it out. In a dry run, node may be nil.
// follow is zero without --follow.
func runImport(ctx context.Context, c *cli.Context, node *client.Client, p *plan.Plan, follow secondary.Primary) error {
	var without access.Operation
	for _, text := range cmdline.SplitLists(c.StringSlice("without")) {
		op, err := access.ParseOperation(text)
		if err != nil {
			return cmdline.Errorf(c, "--without: %w", err)
		}
		without |= op
	}

	im := migrate.Importer{
		Plan: p, Node: node, Lenient: c.Bool("lenient"), Without: without, Open: c.Bool("open"), RetryFor: c.Duration(option.RetryFor),
		Options: option.OfChange(c), Follow: follow, Progress: progressNotices(c, ""),
	}
	im.OldServer, im.Unasked = serverToAsk(ctx, c, node, p, follow)
	if err := im.Prepare(ctx); err != nil {
		return err
	}

	if c.Bool("json") {
		if err := im.WriteJSON(output.Unescaped(c.App.Writer)); err != nil {
			return err
		}
	} else {
		var shown strings.Builder
		im.Show(&shown)
		fmt.Fprint(c.App.Writer, output.WithTarget(c, shown.String()))

		if slices.ContainsFunc(p.Zones, func(z plan.Zone) bool { return z.File != "" }) {
			printText(c, "\nComments in zone files are not kept.")
		}
	}

	isConnected := node != nil // otherwise the plan of a dry run assumes an empty cluster
	switch {
	case isConnected && im.CheckPrerequisites() != nil:
		return fmt.Errorf("nothing was imported: %w", im.CheckPrerequisites())
	case isConnected && im.IsEmpty() && im.InvalidZones() > 0:
		return fmt.Errorf("nothing was imported: %s cannot be imported, and there is nothing else to do",
			phrase.Count(im.InvalidZones(), "zone"))
	case c.Bool("dry-run") && im.Guarded > 0:
		return fmt.Errorf("nothing was changed: guards refuse %s", phrase.Count(im.Guarded, "zone"))
	case c.Bool("dry-run"):
		printText(c, "\nNothing was changed.")
		return nil
	case im.IsEmpty():
		printText(c, "\nNothing to import.")
		return nil
	}

	if err := confirm(c, "import", "nothing was imported"); err != nil {
		return err
	}

	done, err := im.Run(ctx)
	for _, note := range done.Notes {
		output.Notice(c, "import: %s", note)
	}
	for _, f := range done.Failures {
		output.Notice(c, "import: %s", f)
	}
	if c.Bool("json") {
		if err := output.JSON(c, map[string]any{"done": done}); err != nil {
			return err
		}
	} else {
		printImportResult(c, &done)
	}

	if err == nil {
		compareImported(ctx, c, node, p, follow)
	}
	if done.Following > 0 {
		printText(c, fmt.Sprintf("\nZones that now follow %v: %d. What remains:\n"+
			"1. On the old server, allow transfers to all nodes, and notify them (BIND:\n"+
			"   allow-transfer, also-notify). This command lists transfers that fail:\n      eider cluster health\n"+
			"2. Stop changes on the old server, and take over:\n      %s\n"+
			"Until then, make all changes on the old server, and you can simply stay with it.",
			follow, done.Following, promoteCommand(c, follow)))
	}

	switch {
	case err != nil:
		return fmt.Errorf("%w\n%s remaining; repeat the command to continue", err, phrase.Count(done.NotAttempted, "zone"))
	case len(done.Failures) > 0:
		return exit.QuietError{}
	}
	return nil
}

// printImportResult prints the numbers of imported keys, access rules, zones and records.
func printImportResult(c *cli.Context, done *migrate.Result) {
	existing := ""
	if done.Unchanged > 0 {
		existing = "; skipped " + phrase.Count(done.Unchanged, "existing zone")
	}
	keys := phrase.Count(done.Keys, "key")
	if done.Keytab > 0 {
		keys += ", 1 keytab"
	}

	output.Line(c, "\nImported %s, %s and %s with %s%s.", keys, phrase.Count(done.Rules, "access rule"),
		phrase.Count(done.Zones, "zone"), phrase.Count(done.Records, "record"), existing)
}

// promoteCommand returns the command that ends the migration, with the options that read the same
// configuration.
func promoteCommand(c *cli.Context, follow secondary.Primary) string {
	line := suggest.Command("eider zone promote --from=%v --old-config=%v", follow, c.Args().First())
	if c.String("from") != "" {
		line += " --old-software " + suggest.Word(c.String("from"))
	}

	for _, name := range []string{"root", "view", "api-key-file"} {
		if value := c.String(name); value != "" {
			line += " --" + name + " " + suggest.Word(value)
		}
	}
	return line
}

// printText prints a line, unless --json is set.
func printText(c *cli.Context, text string) {
	if !c.Bool("json") {
		output.Message(c, "%s", text)
	}
}

// addHost adds the networks and addresses of the old host, for configurations that refer to them
// implicitly. This host may be the old one even with --root, which may name a chroot directory.
func addHost(c *cli.Context, o *plan.Options) {
	addrs, _ := net.InterfaceAddrs() // without them, these lists match fewer clients
	for _, a := range addrs {
		p, err := netip.ParsePrefix(a.String())
		if err != nil {
			continue
		}

		o.Networks = append(o.Networks, p.Masked())
		o.Addresses = append(o.Addresses, p.Addr())
	}

	if old, err := primaryFlag(c, "follow"); err == nil && old.Addr.IsValid() {
		o.Addresses = append(o.Addresses, old.Addr.Addr())
	}
}

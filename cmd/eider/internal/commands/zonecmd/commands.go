// Package zonecmd implements the commands zone, template and view.
package zonecmd

import (
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/migratecmd"
)

const zoneAndFileHelp = "For one zone you can also write ZONE FILE, unless ZONE is a file, or FILE is named after another zone."

func Zone() *cli.Command {
	return command.Group("zone", "manage zones",
		command.Local(command.ChangesZones, "load", "load zones from files, replacing existing content", "FILE|ZONE=FILE|DIR...",
			command.Help("Each file is read and checked completely before its zone is replaced, all at once.\n"+
				"For a directory, all its zone files are loaded. Without $ORIGIN, "+
				"the zone name is that of the file (example.com, example.com.zone, db.example.com, 192.168.1.db), or ZONE.\n"+
				zoneAndFileHelp+"\n"+
				"With --from-primary the argument is a ZONE, which is transferred once (AXFR). "+
				"If a zone changes while it is loaded, it is not replaced, unless --force is set.\n"+
				"A file that would remove or change DHCP hosts needs --force=owner; `eider zone sync` keeps them.\n"+
				"For small differences, `eider zone replace` is faster.",
				"eider zone load example.com.zone",
				"eider zone load example.org export.txt",
				"eider zone load example.org=./old/db.example",
				"eider zone load example.net --from-primary 192.0.2.1 --key transfer-key",
				"eider zone load --if-absent /etc/zones"),
			option.ConnectionFlags(option.BoolFlag("if-absent", "skip zones that exist or have existed"),
				option.OverrideFlag("discard concurrent changes and override guards and owners"),
				withOwnersFlag(),
				option.OwnerFlag(), option.ConfirmFlag(), option.WaitFlag(), option.LenientFlag(),
				option.StrictFlag("stop at the first invalid file"),
				option.StringFlag("from-primary",
					"transfer the zone from `ADDR[@PORT]` instead of a file; with TLS: tls://ADDR[@PORT][#NAME]"),
				option.StringFlag("ca-file", "`FILE` of the CAs that may certify NAME; default: the system's"),
				option.StringFlag("key", "`NAME` of the TSIG key for the transfer"),
				option.RetryFlag(30*time.Second),
				&cli.BoolFlag{DisableDefaultText: true, Name: "quiet", Aliases: []string{"q"}, Usage: "do not show progress"},
				option.JSONFlag()),
			loadZones),
		command.Client(command.Changes, "replace", "update a zone to match a zone file", "ZONE FILE",
			command.Help("The difference is committed as one change with one serial, which secondaries receive by IXFR.\n"+
				"If it is too large for one change, the whole zone is loaded, and secondaries transfer it completely.\n"+
				"If the zone changes concurrently, the command compares it again, in up to five attempts. "+
				"The serial of the file is used if it is later than that of the zone.\n"+
				"A file that would remove or change DHCP hosts needs --force=owner; `eider zone sync` keeps them.\n"+
				"You can also write ZONE=FILE, as for `eider zone load`.",
				"eider zone replace example.com example.com.zone",
				"eider zone replace example.com=example.com.zone",
				"eider zone replace --dry-run example.com example.com.zone",
				"eider zone replace --from-transfer example.com example.com.axfr"),
			option.ConnectionFlags(option.RecordFlags(
				option.BoolFlag("dry-run", "show the difference and check it like a real change, without changing the zone"),
				option.BoolFlag(flagFromTransfer, "treat the file as a zone transfer, even if it lacks the final SOA record"),
				withOwnersFlag(), option.LenientFlag(), option.JSONFlag())...),
			parseZoneReplacement, replaceZone),
		zoneSyncCommand(),
		command.Client(command.ChangesZones, "edit", "edit a zone in your editor", "ZONE",
			command.Help("It opens the zone as a zone file in $VISUAL or $EDITOR, validates the result, "+
				"shows the difference, and commits it as one change after you confirm.\n"+
				"If others have changed one of the edited RRsets in the meantime, the command is refused. "+
				"Uncommitted text remains in a file whose name is printed.\n"+
				"Comments in the text are ignored; use `eider record comment`.",
				"eider zone edit example.com",
				"EDITOR=nano eider zone edit example.com"),
			option.ConnectionFlags(option.RecordFlags(&cli.BoolFlag{
				DisableDefaultText: true,
				Name:               "yes",
				Aliases:            []string{"y"},
				Usage:              "commit without asking for confirmation",
			}, option.LenientFlag(), option.JSONFlag())...),
			cmdline.ZoneArg, editZone),
		command.Read("dump", "write a zone file", "ZONE",
			command.Help("Loading the file recreates the records with their owners and leases, "+
				"but no comments, disabled records or settings. "+
				"The command reads from the connected node; at consistency level local it does not need a quorum.",
				"eider zone dump example.com",
				"eider zone dump -o example.com.zone example.com",
				"eider zone dump --owner git example.com"),
			option.ReadFlags(&cli.StringFlag{
				Name:    "output",
				Aliases: []string{"o"},
				Usage:   "write to `FILE`, which is created after the dump is complete",
			},
				option.CheckedFlag("owner", "write only the records that zone sync manages as the owner `NAME`; needs a quorum",
					operator.ParseOwner),
				option.BoolFlag("json", "print one JSON object for each record, without comments")),
			cmdline.ZoneArg, dumpZone),
		command.Read("list", "list zones, their serials and types", "",
			command.Help("At consistency level local it does not need a quorum. --json prints one object a line. "+
				"--deleted shows when and by whom a zone was deleted, and until when `eider zone undelete` can restore it.\n"+
				"Secondary zones that have expired or were never transferred are listed as expired; queries for them return SERVFAIL.\n"+
				"Filters can be combined. --problem lists all zones that the problem names "+
				"(problems of nodes and secondaries may name none), "+
				"also those that `eider cluster health` omits, "+
				"and needs a leader. Commands that take - as ZONE read the list.\n"+
				"--format prints the configuration with which a resolver sends the zones to all nodes that answer queries, "+
				"without DNSSEC validation. These nodes must be running.",
				"eider zone list", "eider zone list --json", "eider zone list --limit 100 --after example.com",
				"eider zone list --primary --unsigned", "eider zone list --problem transfer_failed",
				"eider zone list --deleted", "eider zone list --format unbound"),
			option.ReadFlags(option.BoolFlag("deleted", "list deleted zones that can be restored"),
				option.BoolFlag("primary", "list only primary zones, without catalogs"),
				option.BoolFlag("secondary", "list only secondary zones"),
				option.BoolFlag("signed", "list only zones that the cluster or another server signs"),
				option.BoolFlag("unsigned", "list only unsigned zones"),
				option.StringFlag("account", "list only the zones of the account `NAME`, which the PowerDNS API sets"),
				option.StringFlag("problem", "list only zones that have the problem `CODE`, such as zone_expired"),
				option.CheckedFlag("format",
					"print the configuration for `RESOLVER`: unbound, dnsmasq, bind, knot-resolver or pdns-recursor",
					parseResolverFormat),
				&cli.IntFlag{Name: "limit", Usage: "list at most `N` zones"},
				option.StringFlag("after", "start after `ZONE`, in canonical order (sorted by the last label first)"), option.JSONFlag()),
			parseZoneSelection, listZones),
		command.Client(command.ChangesZones, "create", "create a zone", "ZONE|NETWORK [KEY=VALUE...]",
			command.Help("It creates the SOA record, NS records, and the addresses of name servers in the zone. "+
				"Name servers in other zones have their addresses there.\n"+
				"Hints about missing delegations and records are printed to standard error. The default name server is ns1 in the zone.\n"+
				"For a NETWORK it creates the reverse zone, or several if the prefix requires it: four for an IPv4 /22.\n"+
				"If a zone of that name was deleted, the new one continues its serials.\n"+
				"Settings are those of `eider zone set`. With primaries the zone is secondary, and empty until the first transfer.",
				"eider zone create example.com --ns ns1.example.com=192.0.2.1 --ns ns2.example.com=198.51.100.2,2001:db8::2",
				"eider zone create example.com --ns ns1.example.net --ns ns2.example.net",
				"eider zone create home.arpa --ns ns1.home.arpa=192.168.1.2 --ns ns2.home.arpa=192.168.1.3 --reverse 192.168.1.0/24",
				"eider zone create 192.168.2.0/24 --ns ns1.home.arpa --ns ns2.home.arpa reverse=auto",
				"eider zone create example.com --ns ns1.example.net --ns ns2.example.net --mname update.example.com",
				"eider zone create example.com --template web",
				"eider zone create example.com --if-absent",
				"eider zone create example.com primaries=192.0.2.1%transfer-key"),
			option.ConnectionFlags(
				&cli.StringSliceFlag{
					Name:  "ns",
					Usage: "name server `NAME[=ADDRESS,...]`; repeatable, the first one is the default MNAME of the SOA record",
				},
				option.StringFlag("mname", "MNAME `NAME[=ADDRESS,...]` of the SOA record; "+
					"a name in the zone gets the addresses of all nodes, so that DNS updates find a running one"),
				option.StringFlag("rname", "responsible mailbox `NAME` of the SOA record, for example hostmaster.example.com"),
				&cli.StringSliceFlag{
					Name:  "reverse",
					Usage: "also create the reverse zone of `NETWORK`, with the same name servers and, if given, reverse=auto; repeatable",
				},
				option.StringFlag("template", "template `NAME` for initial records and settings"),
				option.BoolFlag("if-absent", "do nothing if the zone exists or has existed"),
				option.OverrideFlag("override the guards of the parent zone"),
				option.ConfirmFlag(), option.WaitFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			parseNewZones, createZones),
		command.Client(command.ChangesZones, "delete", "delete a zone and its records", "ZONE",
			command.Help("`eider zone undelete` can restore the zone for limits.deleted_for, 30 days by default. "+
				"A new zone of that name continues its serials,\n"+
				"and restarting a node with the same -z does not create the zone again. Its access rules end, except those for queries.",
				"eider zone delete example.com",
				"eider zone delete --dry-run example.com"),
			option.ConnectionFlags(option.OverrideFlag("override guards, and delete a signed zone even if the parent zone has DS records: "+
				"resolvers would reject any unsigned successor"),
				option.ConfirmFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			cmdline.ZoneArg, deleteZone),
		command.Local(command.Other, "check", "validate zone files without a cluster", "FILE|ZONE=FILE|DIR...",
			command.Help("It reports all errors that loading would report, records that could not be served correctly, "+
				"and probable mistakes. Status 1: a file has errors, or with --strict warnings.\n"+zoneAndFileHelp,
				"eider zone check example.com.zone",
				"eider zone check example.org export.txt",
				"eider zone check --lenient /etc/zones",
				`eider zone check --guard "@ MX, www A|AAAA" example.com.zone`),
			[]cli.Flag{
				option.LenientFlag(),
				option.StrictFlag("treat warnings as errors"),
				option.StringFlag("guard", "`GUARDS` that the zones must satisfy, as for guard= of `eider zone set`"),
				option.JSONFlag(),
			},
			checkZoneFiles),
		command.Local(command.ChangesZones, "set", "change the settings of a zone", "ZONE KEY=VALUE...",
			command.Help("All settings are changed at once. KEY= removes a setting. Settings are kept when the content of the zone is\n"+
				"replaced, and deleted with the zone. member= without a value takes the zone from the secondaries of its catalog.\n"+
				command.ZonesFromInputHelp+"\n\n"+
				strings.TrimSuffix(zoneconfig.SettingsHelp(), "\n"),
				"eider zone set example.com serial=unixtime journal=count:5000,age:90d",
				`eider zone set example.com guard="@ MX, www A|AAAA, removals<30%"`,
				"eider zone set example.com serial=",
				"eider zone list --primary | eider zone set - notify=192.0.2.2"),
			option.ConnectionFlags(option.ChangeFlags(option.BoolFlag("yes", "has no effect; a refused change needs --force", "y"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			runZoneSet),
		command.Client(command.ChangesZones, "mname", "point the MNAME of a zone at all nodes", "ZONE NAME[=ADDRESS,...]",
			command.Help("Clients such as nsupdate send DNS updates to the MNAME of the SOA record. The command makes NAME the MNAME.\n"+
				"A NAME in the zone gets the addresses of all nodes that answer queries, or the given ones. "+
				"Repeat the command after you add or remove a node.\n"+
				"With --follow-nodes, the cluster maintains them instead: a failed node leaves the name within 30 seconds, and\n"+
				"`eider connect` gives the name to clients. Zone files must then be applied with `eider zone sync`.\n"+
				"A name server of the zone, and a NAME in another zone, keep their addresses.\n"+
				command.ZonesFromInputHelp+" Addresses and --follow-nodes then apply to the zone that contains NAME, "+
				"and zones that another server signs are skipped.",
				"eider zone mname example.com update.example.com --follow-nodes",
				"eider zone list --primary | eider zone mname - update.example.com",
				"eider zone mname 2.0.192.in-addr.arpa update.example.com",
				"eider zone mname example.com update.example.com=192.0.2.1,198.51.100.2"),
			option.ConnectionFlags(option.RecordFlags(
				option.BoolFlag("follow-nodes", "let the cluster keep the addresses of the working nodes at NAME"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			parseMNAMEChange, changeMNAMEs),
		command.Read("show", "show a zone and its settings", "ZONE",
			command.Help("At consistency level local it does not need a quorum. An asterisk marks settings that differ from the default.",
				"eider zone show example.com", "eider zone show --json example.com"),
			option.ReadFlags(option.JSONFlag()),
			cmdline.ZoneArg, showZone),
		command.Read("history", "list recent changes of a zone", "ZONE",
			command.Help("Newest first: time, user, index, serials, and with --diff the records. "+
				"`eider zone set ZONE journal=...` controls how many changes are kept. It does not need a quorum.\n"+
				"--json prints one object a line, with all records of the change.",
				"eider zone history example.com",
				"eider zone history --limit 0 --json example.com"),
			option.ReadFlags(&cli.UintFlag{
				Name: "limit", Value: option.DefaultHistoryLimit,
				Usage: "number `N` of changes to show; 0 for all",
			},
				option.BoolFlag("diff", "show the removed and added records"),
				option.BoolFlag("dnssec", "include changes made by DNSSEC signing"), option.JSONFlag()),
			parseHistoryQuery, listZoneHistory),
		command.Client(command.Reads, "propagation", "show which nodes and secondaries have a zone", "[ZONE]",
			command.Help("It queries the SOA record at all secondaries that receive NOTIFY messages. "+
				"SINCE is the time at which a server received the zone, or of the first change that it lacks; - if unknown.\n"+
				"Without ZONE it lists all zones for which a secondary has been behind for at least 10 seconds.",
				"eider zone propagation example.com",
				"eider zone propagation",
				"eider zone propagation --json example.com | jq '.secondaries[] | select(.has | not)'"),
			option.RequestFlags(),
			cmdline.OptionalZoneArg, printPropagation),
		zoneDelegationCommand(),
		command.Read("diff", "show the difference between two serials", "ZONE FROM [TO]",
			command.Help("Removed records start with -, added ones with +. The default for TO is the current serial.\n"+
				"Status 1: the history does not contain one of the serials.",
				"eider zone diff example.com 2026112100",
				"eider zone diff example.com 17 23"),
			option.ReadFlags(option.JSONFlag()),
			parseSerialRange, diffZone),
		command.Client(command.ChangesZones, "rollback", "restore an earlier version of a zone", "ZONE SERIAL",
			command.Help("The zone gets the content of the given serial under a new serial, "+
				"as a normal change that can be rolled back, too. "+
				"This also works across loads, while the history is kept.\n"+
				"A serial of an earlier zone of that name, or of an earlier account, may need --force=replace. "+
				"Records return with their owners, leases and comments; ended leases do not.\n"+
				"Records of other owners stay as they are, unless you give --owner or --force. DHCP hosts always do. "+
				"To see the differences: `eider zone diff ZONE SERIAL`.",
				"eider zone rollback example.com 17"),
			option.ConnectionFlags(option.RecordFlags(option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			parseRollback, rollbackZone),
		command.Client(command.ChangesZones, "undelete", "restore a deleted zone with its settings and history", "ZONE",
			command.Help("The zone gets a later serial, unless it is signed and has had no successor: "+
				"then it keeps the serial that its signatures cover.\n"+
				"A zone that was private returns closed. If another zone has had its name since, it may need --force=replace.\n"+
				"`eider zone list --deleted` shows the deleted zones, and until when they can be restored.",
				"eider zone undelete example.com",
				"eider zone undelete --force=replace --serial 17 example.com"),
			option.ConnectionFlags(
				option.StringFlag("serial", "select one of several deleted zones by its last `SERIAL`; default: the latest"),
				option.OverrideFlag("override the guards of the parent zone"),
				option.ConfirmFlag(), option.WaitFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			parseUndelete, undeleteZone),
		command.Client(command.ChangesZones, "refresh", "check the primaries for updates now", "ZONE",
			command.Help("The leader checks them; `eider zone show` on the leader and its log contain the result.\n"+
				"With --force it transfers the whole zone and accepts an earlier serial.\n"+
				"Secondaries of this cluster keep their copy until the serial is higher than theirs.\n"+
				"If a catalog would remove many zones at once, the removals wait for --confirm-removals, which applies to\n"+
				"the current version of the catalog; `eider zone show` lists them.\n"+
				"For a catalog of this cluster that is held back, --confirm-removals releases it: its secondaries then delete the zones\n"+
				"that it lacks, which `eider zone propagation` lists.\n"+command.ZonesFromInputHelp,
				"eider zone refresh example.com",
				"eider zone list --secondary | eider zone refresh -",
				"eider zone refresh --force example.com",
				"eider zone refresh --confirm-removals catalog.example"),
			option.RequestFlags(option.BoolFlag("force", "transfer the whole zone, ignoring its serial and guards"),
				option.BoolFlag("confirm-removals", "apply the pending removals and resets of a catalog, or release it")),
			parseRefresh, command.ForEachZone{Request: refreshZone, Changes: true}.Run),
		migratecmd.Promote())
}

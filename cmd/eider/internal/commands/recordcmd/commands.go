// Package recordcmd implements the commands for single records: record, owner and console.
package recordcmd

import (
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// zoneFlag returns the flag that makes the names in the arguments relative.
func zoneFlag() cli.Flag {
	return option.ZoneNameFlag("use only `ZONE`, not its child zones; names may be relative to it, and @ is its apex")
}

func Record() *cli.Command {
	return command.Group("record", "add, change, remove and list records",
		command.Local(command.ChangesZones, "add", "add a record, or all records of a file", "NAME [TTL] [CLASS] TYPE RDATA...",
			command.Help("The command returns after the record is committed and the connected node serves it.\n"+
				"Without a TTL the RRset keeps its current one. If the record exists, the result is UNCHANGED and the status 0.\n"+
				"Several records, one in each argument, are added in one change. The arguments of a TXT record form one record.\n"+
				"The format of FILE is that of a zone file without an SOA record. "+
				"In it, a record without a TTL gets that of $TTL or of the previous record, if any. "+
				"All its records are added in one change; an error in any line cancels it. "+
				"New records get the owners and leases with which `record list` or a dump has marked them, unless --expires is given.",
				"eider record add www.example.com A 192.0.2.1",
				"eider record add www.example.com AAAA 2001:db8::1 2001:db8::2",
				"eider record add --zone example.com www CNAME @",
				"eider record add example.com 300 MX 5 mail.example.com",
				`eider record add example.com TXT "v=spf1 -all"`,
				`eider record add example.com CAA 0 issue "letsencrypt.org; validationmethods=dns-01"`,
				"eider record add --owner ci --expires 24h pr-17.example.com A 192.0.2.17",
				"eider record add -f new-hosts.txt --zone example.com"),
			option.ConnectionFlags(option.RecordFlags(option.StringFlag("ttl", "`TTL` of the RRset, for example 300 or 1h"),
				option.ExpiresFlag(),
				&cli.StringFlag{Name: "file", Aliases: []string{"f"}, Usage: "add all records of `FILE`; - for standard input"},
				zoneFlag(),
				option.BoolFlag("split", "with --file: use several changes if there are too many records for one"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			addRecords),

		command.Client(command.ChangesZones, "remove", "remove a record, an RRset, or all records of a name",
			"NAME [[TTL] [CLASS] TYPE [RDATA...]]",
			command.Help("With RDATA it removes these records, with only a type the RRset, and with only a name all its RRsets\n"+
				"(at the apex all except SOA and NS). If there is nothing to remove, the result is NOT-FOUND and the status 1.",
				"eider record remove www.example.com A 192.0.2.1",
				"eider record remove www.example.com A",
				"eider record remove --zone example.com www A 192.0.2.1 192.0.2.2",
				"eider record remove --name www.example.com"),
			option.ConnectionFlags(option.RecordFlags(zoneFlag(),
				option.BoolFlag("name", "remove all RRsets of the name, also in views; required without a type"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			withSuggestions(parseRemoval), submitChange),

		command.Read("list", "list records", "[NAME [TYPE]]",
			command.Help("At consistency level local it does not need a quorum. --json prints one object a line.\n"+
				"On a terminal, the list of a whole zone omits RRSIG, NSEC and NSEC3 records, unless --type selects them.",
				"eider record list www.example.com",
				"eider record list --below example.com AAAA",
				"eider record list --zone example.com --type MX --json",
				"eider record list --consistency linearizable www.example.com",
				"eider record list --index 1042 www.example.com"),
			option.ReadFlags(zoneFlag(), option.StringFlag("type", "only records of `TYPE`"),
				option.BoolFlag("below", "include all names below NAME"), option.JSONFlag()),
			withSuggestions(parseRecordFilter), listRecords),

		command.Client(command.ChangesZones, "set", "replace an RRset in one change", "NAME [TTL] [CLASS] TYPE DATA...",
			command.Help("The new records replace all existing records of the type at once. "+
				"Without a TTL the RRset keeps its current one.\n"+
				"Use one argument for each record, quoted if it contains spaces. On a terminal, it shows the removed records.",
				"eider record set www.example.com A 192.0.2.7",
				"eider record set www.example.com 300 A 192.0.2.7 192.0.2.8",
				"eider record set --zone example.com @ MX 10 mail",
				`eider record set example.com MX "10 mail1.example.com" "20 mail2.example.com"`,
				"eider record set www.example.com 60 POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
				`eider record set example.com TXT '"v=spf1 -all"' '"another text"'`),
			option.ConnectionFlags(option.RecordFlags(option.StringFlag("ttl", "`TTL` of the RRset, for example 300 or 1h"),
				zoneFlag(), option.ExpiresFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			withSuggestions(parseRecordSet), submitChange),

		command.Client(command.ChangesZones, "ttl", "change the TTL of an RRset, or all TTLs of a zone", "NAME TYPE TTL",
			command.Help("Concurrent changes to the records are preserved. "+
				"If the RRset does not exist, the result is NOT-FOUND and the status 1.\n"+
				"With --zone and --all, the only argument is the TTL. All RRsets must fit into one change, which you can undo.",
				"eider record ttl www.example.com A 300",
				"eider record ttl example.com MX 1h",
				"eider record ttl --zone example.com --all 5m"),
			option.ConnectionFlags(option.RecordFlags(zoneFlag(),
				option.BoolFlag("all", "with --zone: change all RRsets, except generated records and pools"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
			withSuggestions(parseTTLChange), changeTTL),

		replaceCommand(),

		command.Client(command.Reads, "show", "show the records of a name with their comments", "NAME [TYPE]",
			command.Help("Comments precede their records, as in a zone file. --json prints one object for each type.",
				"eider record show www.example.com",
				"eider record show example.com MX --json"),
			option.ConnectionFlags(zoneFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			withSuggestions(optionalTypeArg), showRecords),

		command.Client(command.Reads, "explain", "show and explain the response for a client", "NAME [TYPE]",
			command.Help("The result takes into account the view of the client's address, health checks and access rules.",
				"eider record explain www.example.com --from 10.1.2.3",
				"eider record explain www.example.com AAAA --from 2001:db8::1"),
			option.ConnectionFlags(&cli.StringFlag{Name: "from", Usage: "client `ADDRESS`", Value: "192.0.2.1"},
				option.ZoneNameFlag("`ZONE` to which NAME may be relative; @ is its apex"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			withSuggestions(parseExplainQuery), explainRecords),

		command.Client(command.ChangesZones, "comment", "set the comments of an RRset", "NAME[@VIEW] TYPE [TEXT...]",
			command.Help("Each TEXT is one comment. They replace all existing comments; without TEXT these are removed. "+
				"Comments do not appear in DNS responses and do not change the serial.\n"+
				"The web interface and the PowerDNS API show the same comments; `eider zone dump` prints them before the records.\n"+
				"All view-specific records of a name share their comments.",
				`eider record comment www.example.com A "moves to rack 7 in May"`,
				`eider record comment www.example.com@office A "the old server"`,
				"eider record comment www.example.com A"),
			option.ConnectionFlags(zoneFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			withSuggestions(requiredTypeArg), setComments))
}

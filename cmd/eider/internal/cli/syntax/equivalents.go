package syntax

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// equivalents has the commands of knotc, pdnsutil, rndc and gh that have another name in Eider. Their
// words are joined by hyphens.
var equivalents = []struct{ guesses, hint string }{
	{"zone-status zone-view zone-info", "did you mean `eider zone show ZONE`?"},
	{"domain domains managed-zones hosted-zone hosted-zones", "did you mean `eider zone`, such as `eider zone list`?"},
	{"zone-set", "did you mean `eider record add` for records, or `eider zone set` for settings?"},
	{"rectify-zone rectify-all-zones", "zones need no rectifying; `eider dnssec check ZONE` verifies a signed one"},
	{
		"flush sync increase-serial zone-increase-serial zone-serial",
		"each change raises the serial, and is stored and served at once; see `eider zone history ZONE`",
	},
	{"zone-flush zone-export zone-cat zone-records export dumpdb", "did you mean `eider zone dump ZONE`?"},
	{"addzone zone-new", "did you mean `eider zone create ZONE`?"},
	{"delzone zone-purge", "did you mean `eider zone delete ZONE`?"},
	{"zone-ttl zone-set-ttl", "did you mean `eider record ttl --zone ZONE --all TTL`?"},
	{"set-kind zone-set-kind", "`eider zone promote ZONE` makes a zone primary, and `eider zone set ZONE primaries=ADDRESS` secondary"},
	{"modzone zone-config zone-modify", "did you mean `eider zone set ZONE KEY=VALUE`?"},
	{"create-secondary-zone create-slave-zone zone-create-secondary", "did you mean `eider zone create ZONE primaries=ADDRESS`?"},
	{"reload reconfig zone-reload", "did you mean `eider zone replace ZONE FILE` for a zone file, or `eider config reload`?"},
	{"retransfer zone-retransfer", "did you mean `eider zone refresh --force ZONE`?"},
	{"notify zone-notify", "each change notifies the secondaries; `eider zone propagation ZONE` shows their state"},
	{"freeze thaw zone-freeze zone-thaw", "a zone needs no freeze; `eider zone edit ZONE` opens it in your editor"},
	{"zone-begin zone-commit zone-abort", "for a transaction, send BEGIN, the changes and COMMIT to `eider console`"},
	{
		"rrset rr record-set record-sets",
		"did you mean `eider record add`, `eider record set`, `eider record remove` or `eider record list`?",
	},
	{"zone-get", "did you mean `eider zone show ZONE`, or `eider record list --zone ZONE` for the records?"},
	{"add-record zone-add-record rrset-add", "did you mean `eider record add --zone ZONE NAME TYPE RDATA`?"},
	{"record-search record-find search", "`eider record list` prints the records of all zones, which you can search with grep"},
	{"record-disable record-enable", "the web interface disables and enables records: `eider web`"},
	{"record-rename record-move", "add the records at the new name, and remove the old ones; or use `eider zone edit ZONE`"},
	{
		"record-update record-edit record-modify record-change",
		"`eider record set NAME TYPE RDATA` replaces all records of the type, and `eider record add` keeps the others; " +
			"`eider record ttl` changes only their TTL",
	},
	{
		"zone-import record-import record-load",
		"`eider zone load ZONE FILE` replaces all records of a zone, and `eider record add --zone ZONE --file FILE` keeps the others; " +
			"`eider zone create ZONE primaries=ADDRESS` transfers a zone",
	},
	{"zone-update", "`eider zone set ZONE KEY=VALUE` changes the settings of a zone, and `eider zone load ZONE FILE` its records"},
	{"zone-clone zone-copy", "the web interface copies a zone: `eider web`"},
	{"zone-change-primary change-secondary-zone-primary", "did you mean `eider zone set ZONE primaries=ADDRESS`?"},
	{"acl-deny", "transfers and updates are denied unless a rule allows them; see `eider acl list` and `eider acl remove`"},
	{"update nsupdate", "use `eider record add` or `eider record remove`; nsupdate works, too, if " + updateRule},
	{"zone-transfer zone-axfr", "`eider zone refresh --force ZONE` transfers a secondary zone; secondaries are served if " + transferRule},
	{"replace-rrset record-upsert", "did you mean `eider record set --zone ZONE NAME TYPE RDATA`?"},
	{"zone-unset delete-rrset record-unset", "did you mean `eider record remove --zone ZONE NAME TYPE`?"},
	{"sign zone-sign dnssec-sign dnssec-enable dnssec-init dnssec-keygen", "did you mean `eider zone set ZONE dnssec=on`?"},
	{"disable-dnssec dnssec-off dnssec-unsign zone-unsign", "did you mean `eider zone set ZONE dnssec=off`?"},
	{"set-nsec3 zone-set-nsec3 dnssec-nsec3 dnssec-set-nsec3", "the setting dnssec= selects NSEC3; see `eider zone set --help`"},
	{
		"signing list-keys dnssec-keys dnssec-list tsig-list tsigkey-list",
		"did you mean `eider dnssec status`, or `eider key list` for TSIG keys?",
	},
	{"zone-key-rollover dnssec-rollover add-zone-key", "did you mean `eider dnssec roll ZONE`?"},
	{"zone-ksk-submitted dnssec-checkds", "did you mean `eider dnssec ds-seen ZONE TAG`?"},
	{"export-zone-dnskey dnssec-export-ds dnssec-export-dnskey", "did you mean `eider dnssec ds ZONE`?"},
	{"generate-tsig-key tsig-keygen tsig tsigkey", "did you mean `eider key add NAME`?"},
	{
		"key-import import-tsig-key tsig-import tsigkey-import",
		"did you mean `eider key add NAME --algorithm ALGORITHM --secret SECRET`, or `eider dnssec import ZONE FILE` for DNSSEC keys?",
	},
	{"key-show key-get", "did you mean `eider key export NAME`?"},
	{"set-meta metadata", "settings are changed with `eider zone set ZONE KEY=VALUE`, and access with `eider acl add`"},
	{"view-add view-create", "did you mean `eider view set NAME PREFIX`?"},
	{
		"check-zone checkzone zone-verify check-all-zones",
		"did you mean `eider zone check FILE`, or `eider zone show ZONE` for a loaded zone?",
	},
	{"conf-set", "did you mean `eider config set KEY=VALUE`, or `eider zone set ZONE KEY=VALUE`?"},
	{"activate-tsig-key tsigkey-activate key-activate", "did you mean `eider acl add --zone ZONE --key NAME --allow transfer`?"},
	{"conf-read conf-get config-get config-list", "did you mean `eider config show`?"},
	{"zone-backup backup-create", "did you mean `eider backup FILE`?"},
	{"zone-demote", "to follow a primary again, run `eider zone set ZONE primaries=ADDR`"},
	{"zone-restore", "did you mean `eider restore --zone ZONE FILE` or `eider zone undelete ZONE`?"},
	{"stats zone-stats", "did you mean `eider status`? `eider web` has more statistics"},
	{"querylog", "did you mean `eider tail`?"},
	{"stop halt", "send SIGTERM to the node, or run `sudo systemctl stop eider`"},
	{"login auth-login browse", "did you mean `eider context add` for a remote cluster, or `eider web`?"},
	{"auth-status", "did you mean `eider context list`?"},
}

// equivalentOf returns the hint for a word and the word before or after it, or "". They may be in either order.
func equivalentOf(word, neighbor string) string {
	for _, guess := range []string{neighbor + "-" + word, word + "-" + neighbor} {
		for _, row := range equivalents {
			if slices.Contains(strings.Fields(row.guesses), strings.Trim(guess, "-")) {
				return row.hint
			}
		}
	}
	return ""
}

const (
	commonTypes = "a aaaa caa cname mx ptr srv txt"

	updateRule   = "an access rule allows it: `eider acl add --zone ZONE --key KEY --allow update`"
	transferRule = "an access rule allows it: `eider acl add --zone ZONE --prefix ADDRESS --allow transfer`"
)

// keyEquivalents has the options and settings of other programs, as keyOf spells them. A row applies
// to the commands whose names start with its prefix.
var keyEquivalents = []struct{ prefix, keys, hint string }{
	{"", "allow-update update-policy allow-dnsupdate-from tsig-allow-dnsupdate", "clients can send updates if " + updateRule},
	{
		"", "allow-transfer allow-axfr allow-axfr-from allow-axfr-ips tsig-allow-axfr provide-xfr",
		"clients can transfer a zone if " + transferRule,
	},
	{"", "allow-query", "an access rule restricts queries: `eider acl add --zone ZONE --prefix PREFIX --allow query`"},
	{
		"", "forwarders forwarder forward forward-zones recursion allow-recursion",
		"Eider is only authoritative, so forwarding needs a resolver; `eider zone list --format unbound` prints its configuration",
	},
	{"", "also-notify", "did you mean `eider zone set ZONE notify=ADDRESS`?"},
	{"", "dnssec-policy dnssec-signing dnssec-state inline-signing", "did you mean `eider zone set ZONE dnssec=on`?"},
	{"", "serial-policy serial-update-method soa-edit soa-edit-api", "did you mean `eider zone set ZONE serial=dateserial`?"},
	{
		"zone create", "type kind master masters primary slave secondary",
		"a zone is primary, unless you add the argument primaries=ADDRESS",
	},
	{"zone set", "type kind master masters primary slave secondary", "a zone is secondary if it has the setting primaries=ADDRESS"},
	{"zone create", "file zone-file", "did you mean `eider zone load ZONE FILE`?"},
	{"zone create", "ns nameserver nameservers", "give each name server with --ns NAME"},
	{"zone create", "email contact", "give the mailbox of the SOA record with --rname"},
	{"zone", "ttl default-ttl", "each RRset has its own TTL; to change all, run `eider record ttl --zone ZONE --all TTL`"},
	{"zone", "negative-ttl minimum refresh retry expire", "that is a field of the SOA record, which `eider zone edit ZONE` changes"},
	{"zone", "name dns-name domain origin", "write the zone as the first argument"},
	{"zone delete", commonTypes, "did you mean `eider record remove --zone ZONE NAME TYPE`?"},
	{"zone create", commonTypes, "did you mean `eider record add --zone ZONE NAME TYPE RDATA`?"},
	{"zone set", commonTypes, "did you mean `eider record add --zone ZONE NAME TYPE RDATA`?"},
	{"zone dump", "file zone-file", "give the file with --output FILE"},
	{"record replace", commonTypes, "to replace an RRset, run `eider record set --zone ZONE NAME TYPE RDATA`"},
	{"record", "z zone-name domain origin", "give the zone with --zone ZONE"},
	{"record", "data rdata rrdatas value content target address ip priority", "write the name, the type and the data as arguments"},
	{"record", "t", "write the TTL and the type as arguments, before the data"},
	{"record add", "comment", "did you mean --reason TEXT, or `eider record comment NAME TYPE TEXT`?"},
	{"acl add", "address ip from network source", "give addresses with --prefix"},
	{"acl add", "action transfer update", "give the operations with --allow"},
	{"key add", "hmac-sha1 hmac-sha256 hmac-sha512 a", "give the algorithm with --algorithm, and an existing secret with --secret"},
	{"record", "ptr set-ptr reverse", "the cluster adds PTR records after `eider zone set NETWORK reverse=auto`"},
	{"token add", "read-only readonly admin scope", "give the permissions with --role, such as --role read"},
	{"user add", "read-only readonly admin", "give the permissions with --role, such as --role read"},
	{
		"token add", "zone",
		"--role read lets it read all zones; to let it change one, " +
			"give it --role rules, and then run `eider acl add --zone ZONE --token NAME --allow update`",
	},
	{"query", "server p port", "write the server as @HOST:PORT"},
}

// argumentEquivalents has the hints for commands that take another number of arguments in other programs.
var argumentEquivalents = map[string]struct {
	count int // of the arguments
	hint  string
}{
	"changes":     {1, "select the changes with --zone ZONE or --name NAME"},
	"check":       {1, "to check a zone file, run `eider zone check FILE`"},
	"import":      {2, "to load a zone file, run `eider zone load ZONE FILE`"},
	"zone create": {2, "give each name server with --ns NAME; for a zone file, run `eider zone load ZONE FILE`"},
	"zone dump":   {2, "give a file with --output FILE; for one name, run `eider record list --zone ZONE NAME`"},
	"zone list":   {1, "for the records of a zone, run `eider zone dump ZONE`"},
	"zone show":   {0, "for all zones, run `eider zone list`"},
}

// equivalentOfKey returns the hint for an option or a setting of a command, or "".
func equivalentOfKey(command, key string) string {
	for _, row := range keyEquivalents {
		if strings.HasPrefix(command, row.prefix) && slices.Contains(strings.Fields(row.keys), key) {
			return row.hint
		}
	}
	return ""
}

// equivalentOfArguments returns the hint for the words after the name of a command, or "".
func equivalentOfArguments(name string, cmd *cli.Command, words []string) string {
	_, unknown := cmdline.SplitWords(cmd.Flags, words, func(string) bool { return false })
	for _, word := range unknown {
		isOption := strings.HasPrefix(word, "-")
		if !isOption && strings.Contains(cmd.ArgsUsage, "TYPE") { // any word may be a name or data
			continue
		}
		if hint := equivalentOfKey(name, keyOf(word)); hint != "" {
			return hint
		}
	}

	hasOption := slices.ContainsFunc(unknown, optionLike().MatchString)
	hasSetting := slices.ContainsFunc(unknown, func(word string) bool { return strings.Contains(word, "=") })
	switch row := argumentEquivalents[name]; {
	case hasOption && strings.Contains(cmd.ArgsUsage, "KEY=VALUE"):
		return "settings are arguments of the form KEY=VALUE, without hyphens"
	case !hasOption && !hasSetting && len(unknown) == row.count:
		return row.hint
	}
	return ""
}

package syntax

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

// UnknownCommand reports a missing or unknown subcommand.
func UnknownCommand(c *cli.Context) error {
	valid := "valid commands: " + strings.Join(cmdline.SubcommandNames(c.Command), ", ")
	if c.Args().First() == "" {
		return cmdline.Errorf(c, "missing command; %s", valid)
	}
	return cmdline.Errorf(c, "unknown command %q; %s", c.Args().First(), cmp.Or(commandHint(c), valid))
}

// SuggestingVerbs wraps the action of a command that has both arguments and subcommands. If it fails,
// its first argument may be a misspelled subcommand.
func SuggestingVerbs(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		err := action(c)
		if hint := commandHint(c); err != nil && hint != "" && !cmdline.FileExists(c.Args().First()) {
			return fmt.Errorf("%w; %s", err, hint)
		}
		return err
	}
}

// commandHint returns the advice for a first argument that is not a subcommand, or "".
func commandHint(c *cli.Context) string {
	word := c.Args().First()
	group := cmdline.CommandName(c)
	hint := equivalentOf(word, group)
	if group == "" {
		hint = cmp.Or(equivalentOf(word, c.Args().Get(1)), hint)
	}
	if meant := similarCommands(c); hint == "" && len(meant) > 0 {
		hint = didYouMean(meant)
	}
	return output.WithTarget(c, hint)
}

// similarCommands returns the quoted commands that the first argument may mean: those with that verb,
// as for "health", "list zones" or "zone-check", or else those with a similar name.
func similarCommands(c *cli.Context) (meant []string) {
	parent := c.Command
	word := c.Args().First()
	quote := func(name string) string { return "`" + cmdline.CommandPath(c) + " " + name + "`" }

	before, after, _ := strings.Cut(word, "-")
	var withVerb, spellings []string
	for _, name := range cmdline.SubcommandNames(parent) {
		cmd := parent.Command(name)
		spellings = append(spellings, cmd.Names()...)
		for _, order := range [][2]string{{before, after}, {after, before}} {
			if verb := cmd.Command(order[1]); verb != nil && nearest(order[0], cmd.Names()) != nil {
				meant = append(meant, quote(name+" "+verb.Name))
			}
		}
		if cmd.Command(word) != nil {
			withVerb = append(withVerb, name)
		}
	}

	if nouns := nearest(c.Args().Get(1), withVerb); len(nouns) > 0 {
		withVerb = nouns
	}
	for _, noun := range withVerb {
		meant = append(meant, quote(noun+" "+parent.Command(noun).Command(word).Name))
	}
	if len(meant) > 0 {
		return meant
	}

	for _, spelling := range nearest(word, spellings) {
		meant = append(meant, quote(parent.Command(spelling).Name))
	}
	return slices.Compact(meant)
}

// nearest returns the names that start with word, or else those that differ least from it. A third
// of its letters may differ.
func nearest(word string, names []string) (best []string) {
	if len(word) < 2 {
		return nil
	}
	word = strings.ToLower(word)
	least := max(1, len(word)/3)
	for _, name := range names {
		distance := operator.EditDistance(word, name)
		if strings.HasPrefix(name, word) {
			distance = 0
		}
		switch {
		case len(name) == 1 || slices.Contains(best, name):
		case distance < least:
			best = []string{name}
			least = distance
		case distance == least:
			best = append(best, name)
		}
	}
	return best
}

// didYouMean returns the question for a list of alternatives, which must not be empty.
func didYouMean(alternatives []string) string {
	last := len(alternatives) - 1
	if last == 0 {
		return "did you mean " + alternatives[0] + "?"
	}
	return "did you mean " + strings.Join(alternatives[:last], ", ") + " or " + alternatives[last] + "?"
}

// OnUsageError is called when package cli cannot parse the flags of a command.
func OnUsageError(c *cli.Context, err error, _ bool) error {
	return cmdline.Errorf(c, "%w", explainFlagError(c.Command, err))
}

// These expressions match the errors of the packages flag and cli, which have no types.
var (
	undefinedFlag    = regexp.MustCompile(`(?s)^flag provided but not defined: -(.+)$`)
	missingFlagValue = regexp.MustCompile(`^flag needs an argument: -(.+)$`)
	invalidFlagValue = regexp.MustCompile(`^invalid (?:boolean )?value ("(?:[^"\\]|\\.)*") for (?:flag )?-([^:]+): parse error$`)
	twoFlagForms     = regexp.MustCompile(`^Cannot use two forms of the same flag: (\S+) (\S+)$`)
)

// explainFlagError rewrites an error of the flag parser, and adds advice for the command line.
func explainFlagError(cmd *cli.Command, err error) error {
	if m := undefinedFlag.FindStringSubmatch(err.Error()); m != nil {
		return unknownOption(cmd, m[1])
	}
	if m := missingFlagValue.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s needs a value", cmdline.FlagWord(m[1]))
	}
	if m := twoFlagForms.FindStringSubmatch(err.Error()); m != nil {
		return fmt.Errorf("%s and %s are the same option; use one of them", cmdline.FlagWord(m[1]), cmdline.FlagWord(m[2]))
	}
	if m := invalidFlagValue.FindStringSubmatch(err.Error()); m != nil {
		switch cmdline.FindFlag(cmd.Flags, cmdline.FlagWord(m[2])).(type) {
		case *cli.BoolFlag:
			return fmt.Errorf("%s: invalid value %s; omit it, or use true or false", cmdline.FlagWord(m[2]), m[1])
		case *cli.DurationFlag:
			return fmt.Errorf("--%s: invalid duration %s; for example 30s, 10m or 24h", m[2], m[1])
		case *cli.IntFlag, *cli.UintFlag, *cli.Uint64Flag, *cli.Int64Flag:
			return fmt.Errorf("--%s: invalid number %s", m[2], m[1])
		}
	}
	return err
}

// unknownOption returns the error for a flag that cmd does not have.
func unknownOption(cmd *cli.Command, name string) error {
	flags := cmd.Flags
	if cmdline.IsGroup(cmd) {
		flags = cmdline.AllFlags(cmd)
	}
	var names []string
	for _, f := range flags {
		names = append(names, f.Names()...)
	}
	text := "unknown option " + cmdline.FlagWord(name)
	meant := nearest(name, names)
	for i := range meant {
		meant[i] = cmdline.FlagWord(meant[i])
	}
	switch {
	case len(meant) > 0:
		text += "; " + didYouMean(meant)
	case !cmdline.HasFlag(flags, "socket") && cmdline.FindFlag(option.ConnectionFlags(), cmdline.FlagWord(name)) != nil:
		text += "; this command does not connect to the admin port of a node"
	case cmd.ArgsUsage != "":
		text += "; if it is an argument, write -- before it"
	}
	return errors.New(text)
}

// synonyms lists the verbs that mean the same.
var synonyms = [][]string{{"add", "create"}, {"remove", "delete", "rm"}, {"list", "ls"}}

// AddSynonyms makes the synonyms of a verb its aliases. If several commands of the group use verbs
// of one set, the verbs differ in meaning there, and get no aliases.
func AddSynonyms(commands []*cli.Command) {
	for _, verbs := range synonyms {
		users := slices.DeleteFunc(slices.Clone(commands), func(cmd *cli.Command) bool { return !slices.ContainsFunc(verbs, cmd.HasName) })
		if len(users) == 1 {
			users[0].Aliases = append(users[0].Aliases, slices.DeleteFunc(slices.Clone(verbs), users[0].HasName)...)
		}
	}
}

// equivalents has the commands of knotc, pdnsutil, rndc and gh that have another name in Eider. Their
// words are joined by hyphens.
var equivalents = []struct{ guesses, hint string }{
	{"zone-status zonestatus showzone zone-view zone-info", "did you mean `eider zone show ZONE`?"},
	{"list-zone list-all-zones zone-list-all", "did you mean `eider zone list`, or `eider zone dump ZONE` for the records?"},
	{"zone-set", "did you mean `eider record add` for records, or `eider zone set` for settings?"},
	{"rectify-zone rectify-all-zones", "zones need no rectifying; `eider dnssec check ZONE` verifies a signed one"},
	{"flush increase-serial", "each change raises the serial, and is stored and served at once; see `eider zone history ZONE`"},
	{"zone-read zone-flush zone-export dumpdb", "did you mean `eider zone dump ZONE`?"},
	{"addzone zone-new", "did you mean `eider zone create ZONE`?"},
	{"delzone zone-purge", "did you mean `eider zone delete ZONE`?"},
	{"modzone set-meta set-kind", "did you mean `eider zone set ZONE KEY=VALUE`?"},
	{"create-secondary-zone create-slave-zone", "did you mean `eider zone create ZONE primaries=ADDRESS`?"},
	{"reload reconfig zone-reload", "did you mean `eider config reload`, or `eider zone replace ZONE FILE` for a zone file?"},
	{"retransfer zone-retransfer", "did you mean `eider zone refresh --force ZONE`?"},
	{"notify zone-notify", "each change notifies the secondaries; `eider zone propagation ZONE` shows their state"},
	{"freeze thaw zone-freeze zone-thaw", "a zone needs no freeze; `eider zone edit ZONE` opens it in your editor"},
	{"zone-begin zone-commit zone-abort", "for a transaction, send BEGIN, the changes and COMMIT to `eider console`"},
	{"rrset zone-get record-get", "did you mean `eider record`, such as `eider record list NAME`?"},
	{"replace-rrset record-edit record-update", "did you mean `eider record set NAME TYPE RDATA`?"},
	{"zone-unset delete-rrset", "did you mean `eider record remove NAME TYPE`?"},
	{"sign zone-sign secure-zone dnssec-enable disable-dnssec", "did you mean `eider zone set ZONE dnssec=on`, or dnssec=off?"},
	{"signing list-keys list-tsig-keys tsig-list", "did you mean `eider dnssec status`, or `eider key list` for TSIG keys?"},
	{"zone-key-rollover dnssec-rollover add-zone-key", "did you mean `eider dnssec roll ZONE`?"},
	{"zone-ksk-submitted dnssec-checkds", "did you mean `eider dnssec ds-seen ZONE TAG`?"},
	{"export-zone-ds export-zone-dnskey", "did you mean `eider dnssec ds ZONE`?"},
	{"generate-tsig-key import-tsig-key tsig-keygen", "did you mean `eider key add NAME`?"},
	{"activate-tsig-key", "did you mean `eider acl add --zone ZONE --key NAME --allow transfer`?"},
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

package syntax

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// otherNames has the names that other programs use for commands. Each has only one meaning there, and
// destroys nothing. All others only get a hint (equivalents).
var otherNames = map[string][]string{
	"zone":            {"zones"},
	"zone check":      {"zone validate"},
	"zone create":     {"zone new", "create-zone"},
	"zone dump":       {"zone export", "zone read", "zone-read", "list-zone"},
	"zone history":    {"zone log"},
	"zone list":       {"zone list-all", "list-zones", "list-all-zones"},
	"zone show":       {"zone status", "zone info", "zone describe", "zone-status", "zonestatus", "show-zone", "showzone"},
	"record":          {"records"},
	"record list":     {"record get"},
	"record show":     {"record describe"},
	"dnssec enable":   {"dnssec on", "zone secure", "secure-zone"},
	"dnssec status":   {"dnssec show"},
	"dnssec ds":       {"export-zone-ds", "zone export-ds"},
	"key add":         {"key generate"},
	"key list":        {"list-tsig-keys"},
	"cluster members": {"cluster list", "cluster nodes"},
}

// withMainNames replaces one of the otherNames in the words of a command line.
func withMainNames(app *cli.App, words []string) []string {
	found, names, rest := cmdline.FindCommand(app, words)
	at := cmdline.FirstArgument(found, rest)
	if !cmdline.IsGroup(found) || at == len(rest) {
		return words
	}

	typed := strings.TrimSpace(fullName(app, names) + " " + rest[at])
	for name, others := range otherNames {
		if slices.Contains(others, typed) {
			return withMainNames(app, slices.Concat(strings.Fields(name), rest[:at], rest[at+1:]))
		}
	}
	return words
}

// synonyms lists the verbs that mean the same.
var synonyms = [][]string{{"add", "create"}, {"remove", "delete", "rm", "del"}, {"list", "ls"}}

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

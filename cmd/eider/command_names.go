package main

import (
	"slices"

	"github.com/urfave/cli/v2"
)

// formerNames maps commands to the names that earlier releases used for them.
var formerNames = map[string][]string{
	"user":                    {"person"},
	"user remove-2fa":         {"forget-factor"},
	"view geoip":              {"map"},
	"zone propagation":        {"where"},
	"cluster transfer-leader": {"transfer"},
}

// synonyms lists the verbs that mean the same.
var synonyms = [][]string{{"add", "create"}, {"remove", "delete", "rm"}, {"list", "ls"}}

// addSynonyms makes the synonyms of a verb its aliases. If several commands of the group use verbs
// of one set, the verbs differ in meaning there, and get no aliases.
func addSynonyms(commands []*cli.Command) {
	for _, verbs := range synonyms {
		users := slices.DeleteFunc(slices.Clone(commands), func(cmd *cli.Command) bool { return !slices.ContainsFunc(verbs, cmd.HasName) })
		if len(users) == 1 {
			users[0].Aliases = append(users[0].Aliases, slices.DeleteFunc(slices.Clone(verbs), users[0].HasName)...)
		}
	}
}

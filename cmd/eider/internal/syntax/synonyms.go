package syntax

import (
	"slices"

	"github.com/urfave/cli/v2"
)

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

package syntax

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// WithUsage extends the usage error of a command line by the equivalents of its words, the usage line of
// its command and an example. It returns other errors unchanged.
func WithUsage(app *cli.App, words []string, err error) error {
	cmd, names, rest := cmdline.FindCommand(app, withMainNames(app, words))
	name := fullName(app, names)
	hint := equivalentOfArguments(name, cmd, rest)

	misuse, isMisuse := errors.AsType[*cmdline.Error](err)
	isUnknownSetting := name == "config set" && hint != "" // only the node knows the settings
	hasUsage := isMisuse && misuse.HelpCommand != "" && !cmdline.IsGroup(cmd)
	if !hasUsage && !isUnknownSetting {
		return err
	}

	var lines []string
	if hasSuggestion := isMisuse && misuse.HasSuggestion; hint != "" && !hasSuggestion {
		lines = append(lines, "Hint:    "+hint)
	}
	lines = append(lines, strings.Join([]string{"Usage:  ", app.Name, name, strings.TrimSpace("[OPTIONS] " + cmd.ArgsUsage)}, " "))
	if example := closestExample(cmd, app.Name+" "+name, rest); example != "" {
		lines = append(lines, "Example: "+example)
	}
	return fmt.Errorf("%w\n%s", err, strings.Join(lines, "\n"))
}

// closestExample returns the first example in the help of a command that has the most of these words, or "".
// path is the full name of the command.
func closestExample(cmd *cli.Command, path string, words []string) (closest string) {
	_, examples, _ := strings.Cut(cmd.Description, "Examples:\n")
	most := -1
	for example := range strings.Lines(strings.ReplaceAll(examples, "\\\n", "")) {
		fields := strings.Fields(example)
		shared := 0
		for _, field := range fields {
			isKeyword := !strings.Contains(keyOf(field), ".")
			if isKeyword && slices.ContainsFunc(words, func(word string) bool { return keyOf(word) == keyOf(field) }) {
				shared++
			}
		}

		if shared > most && strings.Contains(example, path) {
			closest = strings.Join(fields, " ")
			most = shared
		}
	}
	return closest
}

// keyOf returns the name of an option or a setting in one spelling: allow-update for --ALLOW_UPDATE=any.
func keyOf(word string) string {
	key, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return strings.ToLower(strings.ReplaceAll(key, "_", "-"))
}

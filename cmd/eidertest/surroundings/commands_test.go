package surroundings_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// excusedCommands are the commands and groups that may affect other servers, but are in no step.
var excusedCommands = []struct {
	reason   string
	commands []string
}{
	{
		"they change records of an existing zone, which reach other servers like those of `record set`; the model test checks them",
		[]string{"record", "console", "confirm", "zone rollback"},
	},
	{"it changes records, and with --follow-nodes the leader does; TestLongClientsSurviveAnyNode judges that", []string{"zone mname"}},
	{"neither transfers nor responses contain what they change", []string{"owner"}},
	{"views and pools give clients different responses on purpose, so no single response is the right one", []string{"view", "check"}},
	{"the parent zone is polled, which has the same effect", []string{"dnssec ds-seen"}},
	{"it needs a zone that another server signs, which the tests of migrations have", []string{"dnssec import"}},
	{"`connect` and `disconnect` manage the keys of secondaries here; a key in use cannot be removed", []string{"key add", "key remove"}},
	{"it combines the changes of other steps; TestDeclaredFileOfManualServesRealClients judges it with Knot DNS", []string{"sync"}},
	{"they concern clients of the API or the web interface", []string{"token", "user", "https", "certificate"}},
	{"the nodes have fixed addresses and a fixed configuration here; the tests of nodes change them", []string{"cluster", "config"}},
}

// commandSections returns the section of each command in the reference, which is generated from the
// declarations.
func commandSections(t *testing.T) map[string]string {
	pages, err := filepath.Glob("../../../docs/reference/commands-*.md")
	require.NoError(t, err)

	sections := map[string]string{}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)

		for _, section := range strings.Split(string(text), "\n## eider ")[1:] {
			name, description, _ := strings.Cut(section, "\n")
			sections[name] = description
		}
	}
	return sections
}

// needsStep reports whether a command can affect other servers in a way of its own. Those that change
// zones or access get --dry-run from their kind. Those with --owner write records, as `record set` and
// `zone load` do.
func needsStep(section string) bool {
	has := func(flag string) bool { return strings.Contains(section, "\n| `--"+flag) }
	return has("reason") && has("dry-run") && !has("owner")
}

func TestEveryChangingCommandIsAStepOrExcused(t *testing.T) {
	var listed []string
	for _, s := range steps {
		listed = append(listed, s.commands...)
	}

	for _, excuse := range excusedCommands {
		listed = append(listed, excuse.commands...)
		assert.NotEmpty(t, excuse.reason, "%q are excused without a reason", excuse.commands)
	}

	var existing []string
	for name, section := range commandSections(t) {
		group, _, _ := strings.Cut(name, " ")
		existing = append(existing, name, group)
		if needsStep(section) && !slices.Contains(listed, name) {
			assert.Contains(t, listed, group, "eider %s may affect other servers: add it to steps, or with a reason to excusedCommands",
				name)
		}
	}

	for _, name := range listed {
		assert.Contains(t, existing, name, "there is no such command")
	}
}

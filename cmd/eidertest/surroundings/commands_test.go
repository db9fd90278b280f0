package surroundings_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// excusedCommands are the commands that change the cluster, but are in no step.
var excusedCommands = []struct {
	reason   string
	commands []string
}{
	{
		"they change records of an existing zone, which reach other servers like those of `record set`; the model test checks them",
		[]string{
			"record add", "record remove", "record ttl", "console", "confirm", "zone edit", "zone replace", "zone rollback",
		},
	},
	{"it sends ordinary transactions on records, which reach other servers like those of `record set`", []string{"record replace"}},
	{"it changes records, and with --follow-nodes the leader does; TestLongClientsSurviveAnyNode judges that", []string{"zone mname"}},
	{"it creates, changes and deletes zones with the same changes as `zone load` and `zone delete`", []string{"zone sync"}},
	{"it only sends requests to the routes of the other commands", []string{"api"}},
	{
		"neither transfers nor responses contain what they change",
		[]string{"record comment", "owner set", "owner release", "template set", "template remove", "cluster rotate-cookies"},
	},
	{
		"views and pools give clients different responses on purpose, so no single response is the right one",
		[]string{"view set", "view remove", "view geoip", "check drain", "check undrain"},
	},
	{"the parent zone is polled, which has the same effect", []string{"dnssec ds-seen"}},
	{"it needs a zone that another server signs, which the tests of migrations have", []string{"dnssec import"}},
	{
		"`connect` and `disconnect` manage the keys of secondaries here; a key in use cannot be removed",
		[]string{"key add", "key remove"},
	},
	{
		"they concern clients of the API, the web interface or DNS UPDATE, not resolvers or secondaries",
		[]string{
			"token add", "token remove", "token rotate", "user add", "user remove", "user remove-2fa", "user reset", "user set-role",
			"session end", "keytab import", "keytab remove", "https enable", "https disable", "certificate revoke",
		},
	},
	{
		"they change how keys are stored and how nodes trust each other, but no key that another server has",
		[]string{"key adopt-secret", "key switch-secret", "key retire-secret", "cluster rekey", "cluster rekey finish"},
	},
	{
		"the three nodes have fixed addresses and one release here; the simulation and the tests of nodes change them",
		[]string{
			"setup", "cluster invite", "cluster admit", "cluster leave", "cluster remove", "cluster replace", "cluster promote",
			"cluster demote", "cluster cleanup", "cluster upgrade", "cluster recover",
		},
	},
	{
		"they change who learns of problems, or which warnings remain, but nothing that the cluster serves",
		[]string{"alert add", "alert remove", "alert resume", "key accept-stolen"},
	},
	{"a failed node also changes the leader", []string{"cluster transfer-leader"}},
	{"the nodes have a fixed configuration here", []string{"config set", "config unset", "config reload"}},
}

// changingWithoutReason are the commands that change the cluster, but do not have --reason.
var changingWithoutReason = []string{"setup", "cluster recover", "config reload"}

// changingCommands returns the commands that change the cluster. The reference is generated from the
// program, in which each such command gets --reason from its kind.
func changingCommands(t *testing.T) []string {
	pages, err := filepath.Glob("../../../docs/reference/commands-*.md")
	Must(t, err)

	commands := slices.Clone(changingWithoutReason)
	for _, page := range pages {
		text, err := os.ReadFile(page)
		Must(t, err)

		for _, section := range strings.Split(string(text), "\n## eider ")[1:] {
			name, description, _ := strings.Cut(section, "\n")
			if strings.Contains(description, "\n| `--reason ") {
				commands = append(commands, name)
			}
		}
	}
	return commands
}

func TestEveryChangingCommandIsAStepOrExcused(t *testing.T) {
	var inSteps, excused []string
	for _, s := range steps {
		inSteps = append(inSteps, s.commands...)
	}
	for _, excuse := range excusedCommands {
		excused = append(excused, excuse.commands...)
		if excuse.reason == "" {
			t.Errorf("%q are excused without a reason", excuse.commands)
		}
	}

	changing := changingCommands(t)
	for _, command := range changing {
		isStep := slices.Contains(inSteps, command)
		isExcused := slices.Contains(excused, command)
		if !isStep && !isExcused {
			t.Errorf("eider %s changes the cluster: add it to steps, or with a reason to excusedCommands", command)
		}
		if isStep && isExcused {
			t.Errorf("eider %s is in a step: remove it from excusedCommands", command)
		}
	}

	for _, command := range slices.Concat(inSteps, excused) {
		if !slices.Contains(changing, command) {
			t.Errorf("eider %s is listed, but is not a command that changes the cluster", command)
		}
	}
}

package main

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/syntax"
)

func TestSynonymsNameTheSameCommand(t *testing.T) {
	app := newApp(nil, nil, nil)
	for line, want := range map[string]string{
		"zone add": "create", "zone rm": "delete", "zone remove": "delete", "zone ls": "list", "record create": "add",
		"record delete": "remove", "check ls": "list", "user rm": "remove", "cluster delete": "remove",
		"view add": "view", "session rm": "session",
	} {
		if cmd, _, _ := cmdline.FindCommand(app, strings.Fields(line)); cmd.Name != want {
			t.Errorf("%s is %s, want %s", line, cmd.Name, want)
		}
	}
}

func TestSynonymsShadowNoCommand(t *testing.T) {
	commands := []*cli.Command{{Name: "remove"}, {Name: "delete"}, {Name: "add"}, {Name: "new", Aliases: []string{"create"}}}
	syntax.AddSynonyms(commands)
	var names []string
	for _, cmd := range commands {
		names = append(names, cmd.Names()...)
	}
	if got := strings.Join(names, " "); got != "remove delete add new create" {
		t.Errorf("names: %s", got)
	}
}

func TestUsageErrorsSuggestTheNearestWord(t *testing.T) {
	for line, want := range map[string]string{
		"zoen list":                 "did you mean `eider zone`?",
		"-n 0 zonne":                "did you mean `eider zone`?",
		"cert show":                 "did you mean `eider certificate`?",
		"zone lsit":                 "did you mean `eider zone list`?",
		"record delte":              "did you mean `eider record remove`?",
		"health":                    "`eider cluster health`",
		"status dnssec":             "`eider dnssec status`",
		"ls zones":                  "did you mean `eider zone list`?",
		"backup verfy f":            "did you mean `eider backup verify`?",
		"zone qqqq":                 "valid commands: load,",
		"zone list --jsno":          "zone list: unknown option --jsno; did you mean --json?",
		"zone delete a --dryrun":    "did you mean --dry-run?",
		"--sockt s zone list":       "unknown option --sockt; did you mean --socket?",
		"--socket s version":        "does not connect",
		"record add x TXT a --qqqq": "unknown option --qqqq\nUsage:",
		"zone list --socket":        "--socket needs a value",
		"-n 0 zone list --node 1":   "are the same option",
		"query a.test +short":       "did you mean --short?",
		"zone list --json=yes":      "--json: invalid value",
		"query -x a.test":           "invalid address",
		"query -x 192.0.2.1 a.test": "unexpected argument",
		"zone delete h x":           `unexpected argument "x"`,
	} {
		var out strings.Builder
		status := run(strings.Fields("eider "+line), strings.NewReader(""), &out, &out)
		if status != exit.Usage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: status %d, %s", line, status, out.String())
		}
	}
}

func TestCommandsOfOtherProgramsGetAHint(t *testing.T) {
	for want, guesses := range map[string]string{
		"zone show":               "zone view a, zone get a",
		"zone list":               "list zones, domains",
		"zone create":             "addzone a, create-secondary-zone a 192.0.2.1",
		"zone check":              "zone-check a, check-zone a",
		"zone set ZONE dnssec":    "sign a, zone sign a, dnssec disable a",
		"zone replace":            "reload, zone-reload a, zone reload a",
		"record add":              "add-record a www A 192.0.2.1",
		"record remove":           "delete-rrset a www A",
		"dnssec ds-seen":          "zone-ksk-submitted a",
		"context add":             "auth login",
		"backup FILE":             "zone-backup, backup create file",
		"cluster transfer-leader": "transfer-leader",
	} {
		for guess := range strings.SplitSeq(guesses, ", ") {
			var out strings.Builder
			status := run(strings.Fields("eider "+guess), strings.NewReader(""), &out, &out)
			if message, _, _ := strings.Cut(out.String(), "\n"); status != exit.Usage || !strings.Contains(message, "`eider "+want) {
				t.Errorf("%s: status %d, %s", guess, status, out.String())
			}
		}
	}
}

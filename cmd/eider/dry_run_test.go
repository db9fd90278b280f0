package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/option"
)

// withoutDryRun lists the commands that change neither records nor zones, and the others that need
// no --dry-run.
var withoutDryRun = []string{
	// They only read, or write local files.
	"zone dump", "zone list", "zone check", "zone show", "zone history", "zone propagation", "zone delegation", "zone diff",
	"record list", "record show", "record explain", "owner list", "view list", "template list", "https status", "check", "check list",
	"dnssec status", "dnssec ds", "dnssec check", "dnssec export", "query", "changes", "compare", "tail",
	"backup", "backup verify", "status", "verify", "version", "completion", "man",
	// They change other data. A name with a final space stands for all its subcommands.
	"key ", "keytab ", "acl ", "token ", "user ", "session ", "certificate ", "cluster ", "config ", "context ", "web",
	"template set", "template remove", "view geoip", "setup", "alert ",
	"node", // -z only imports zones that have never existed
	"api",  // the routes have the parameter dry_run
}

func TestChangingCommandsHaveDryRun(t *testing.T) {
	var names []string
	var walk func(prefix string, commands []*cli.Command)
	walk = func(prefix string, commands []*cli.Command) {
		for _, cmd := range commands {
			name := prefix + cmd.Name
			names = append(names, name)
			walk(name+" ", cmd.Subcommands)
			isGroup := len(cmd.Subcommands) > 0 && len(cmd.Flags) == 0
			hasFlag := slices.ContainsFunc(cmd.Flags, func(f cli.Flag) bool { return f.Names()[0] == option.DryRun })
			if !isGroup && !hasFlag && !slices.Contains(withoutDryRun, name) && !slices.Contains(withoutDryRun, prefix) {
				t.Errorf("eider %s: use command.ChangesZones if it changes records or zones, else add it to withoutDryRun", name)
			}
		}
	}
	walk("", newApp(nil, nil, nil).Commands)
	for _, name := range withoutDryRun {
		if !slices.Contains(names, strings.TrimSpace(name)) {
			t.Errorf("there is no command %q", name)
		}
	}
}

package main

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// allCommands returns the commands by their full names, without groups and hidden commands.
func allCommands() map[string]*cli.Command {
	all := map[string]*cli.Command{}
	var walk func(prefix string, commands []*cli.Command)
	walk = func(prefix string, commands []*cli.Command) {
		for _, cmd := range commands {
			if !cmd.Hidden && !cmdline.IsGroup(cmd) {
				all[prefix+cmd.Name] = cmd
			}
			walk(prefix+cmd.Name+" ", cmd.Subcommands)
		}
	}
	walk("", newApp(nil, nil, nil).Commands)
	return all
}

// sampleArguments returns values for the required arguments of a command, which select a zone or
// the addresses of its name www. ok is false if the command needs others.
func sampleArguments(cmd *cli.Command, zone string) (args string, ok bool) {
	samples := map[string]string{"ZONE": zone, "NAME": "www." + zone, "TYPE": "A"}
	required, _, _ := strings.Cut(cmd.ArgsUsage, "[")

	var words []string
	for placeholder := range strings.FieldsSeq(required) {
		word, ok := samples[strings.TrimRight(placeholder, ".|-")]
		if !ok {
			return "", false
		}
		words = append(words, word)
	}
	return strings.Join(words, " "), true
}

func TestChangingCommandsHaveDryRun(t *testing.T) {
	for name, cmd := range allCommands() {
		changesCluster := cmdline.HasFlag(cmd.Flags, option.Reason)
		takesZone := strings.Contains(cmd.ArgsUsage, "ZONE") || cmdline.HasFlag(cmd.Flags, option.Zone)
		takesRecords := strings.Contains(cmd.ArgsUsage, "TYPE") || cmdline.HasFlag(cmd.Flags, "confirm")
		changesZones := changesCluster && (takesZone || takesRecords)
		if changesZones && !cmdline.HasFlag(cmd.Flags, option.DryRun) {
			t.Errorf("eider %s changes records or zones: declare it with command.ChangesZones", name)
		}
	}
}

func TestChangingCommandsAcceptYes(t *testing.T) {
	for name, cmd := range allCommands() {
		changes := cmdline.HasFlag(cmd.Flags, option.Reason) || cmdline.HasFlag(cmd.Flags, option.DryRun)
		if changes && !cmdline.HasFlag(cmd.Flags, option.Yes) {
			t.Errorf("eider %s changes something: declare it with a kind that says so", name)
		}
	}
}

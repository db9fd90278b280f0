package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/syntax"
)

// A new option must be added here, or to the options that refuse an empty value.
func TestOptionsThatMayBeEmpty(t *testing.T) {
	const want = "after algorithm allow by catalog class cluster compare consistency dnstap for format from guard ignore include-dir " +
		"kind log-format log-level mname name node ns output rcode reason reverse rname root sample since template ttl type " +
		"until url view wait without"
	found := map[string]bool{}
	var visit func(prefix string, commands []*cli.Command)
	visit = func(prefix string, commands []*cli.Command) {
		for _, cmd := range commands {
			for _, f := range cmd.Flags {
				if syntax.MayBeEmpty(prefix+cmd.Name, f, nil) {
					found[f.Names()[0]] = true
				}
			}
			visit(prefix+cmd.Name+" ", cmd.Subcommands)
		}
	}
	visit("", newApp(nil, nil, nil).Commands)
	if got := strings.Join(slices.Sorted(maps.Keys(found)), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

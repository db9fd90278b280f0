package main

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// withoutJSON has the commands that print no data, and the reason.
var withoutJSON = map[string]string{
	"node":          "it writes a log, and has --log-format json",
	"cluster files": "it writes files or a tar archive",
	"completion":    "it prints a shell script",
	"connection":    "it is a help topic",
	"man":           "it writes files",

	"cluster prepare-chart": "it writes the log of a Job",
}

func TestCommandsThatPrintDataHaveJSON(t *testing.T) {
	seen := 0
	var walk func(prefix string, commands []*cli.Command)
	walk = func(prefix string, commands []*cli.Command) {
		for _, cmd := range commands {
			name := prefix + cmd.Name
			walk(name+" ", cmd.Subcommands)
			reason, isExempt := withoutJSON[name]
			switch hasJSON := cmdline.HasFlag(cmd.Flags, "json"); {
			case isExempt && hasJSON:
				t.Errorf("eider %s has --json, although %s", name, reason)
			case isExempt:
				seen++
			case !hasJSON && !cmdline.IsGroup(cmd):
				t.Errorf("eider %s: add option.JSONFlag, or list it in withoutJSON if it prints no data", name)
			}
		}
	}
	walk("", newApp(nil, nil, nil).Commands)
	if seen != len(withoutJSON) {
		t.Error("withoutJSON lists a command that does not exist")
	}
}

func TestEmptyListsAreNeverNull(t *testing.T) {
	type inner struct{ List []int }
	type outer struct {
		inner
		Pointer, Absent *inner
		Omitted         []int `json:",omitempty"`
		Zero            []int `json:",omitzero"`
		Map             map[string]int
		Address         netip.Addr
	}
	shared := &inner{}
	for _, tt := range []struct {
		value any
		want  string
	}{
		{[]string(nil), `[]`},
		{[]string{"null", "<"}, `["null","<"]`},
		{[][]int{nil, {1}}, `[[],[1]]`},
		{[1][]int{}, `[[]]`},
		{map[string]any{"a": inner{}, "b": []int(nil), "c": nil}, `{"a":{"List":[]},"b":[],"c":null}`},
		{&outer{Pointer: shared}, `{"List":[],"Pointer":{"List":[]},"Absent":null,"Map":{},"Address":""}`},
		{[]json.RawMessage{nil}, `[null]`},
		{[][]byte{nil, {}, {1}}, `[null,"","AQ=="]`},
		{[]any{time.Second, [2]byte{1, 2}, "\xff\u2028"}, "[1000000000,[1,2],\"\ufffd\\u2028\"]"},
	} {
		var out strings.Builder
		if err := output.EncodeJSON(&out, tt.value); err != nil || out.String() != tt.want+"\n" {
			t.Errorf("got %s, %v; want %s", out.String(), err, tt.want)
		}
	}
	if shared.List != nil {
		t.Error("the value was modified")
	}
}

var jsonNull = regexp.MustCompile(`(^|[:,\[])null\b`)

// checkJSON is a command of scripts: `json zone list` runs `eider --json zone list`, and checks that
// it prints at least one line, and that each line is JSON without null.
func checkJSON(ts *testscript.TestScript, neg bool, args []string) {
	if err := ts.Exec("eider", slices.Concat([]string{"--json"}, args)...); (err != nil) != neg {
		ts.Fatalf("unexpected result: %v", err)
	}
	for line := range strings.SplitSeq(strings.TrimSpace(ts.ReadFile("stdout")), "\n") {
		if !json.Valid([]byte(line)) || jsonNull.MatchString(line) {
			ts.Fatalf("not JSON, or with null: %q", line)
		}
	}
}

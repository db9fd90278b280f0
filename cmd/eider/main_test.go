package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/syntax"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "eider" { // commands run by a script inherit its network namespace
		eidertest.IsolateTests()
	}

	// Commands that select no node would use the service of this host. A script can install its own.
	installed.Root = cmp.Or(os.Getenv("SERVICE_ROOT"), "/nonexistent")

	// Nodes look up the host names in the configurations of scripts. /etc/hosts still applies.
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("tests do not query the resolvers of the host")
	}

	testscript.Main(m, map[string]func(){"eider": main})
}

// wrappedProgram returns the path of the program that testscript provides, after timelimit.Wrap.
var wrappedProgram = sync.OnceValues(func() (string, error) {
	program, err := exec.LookPath("eider")
	if err != nil {
		return "", err
	}
	return program, timelimit.Wrap(program)
})

// TestScripts tests the commands that need no cluster. A script can check an exit status with
// `status 2 eider record`.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status": status,
			"json":   checkJSON,
			"mode":   checkMode,
		},
		Setup: func(env *testscript.Env) error {
			env.Setenv("EIDER_SOCKET", "")
			env.Setenv("EIDER_IGNORE_LOW_DISK", "1")
			env.Setenv("GORACE", os.Getenv("GORACE"))
			free, err := eidertest.FreePorts(3)
			for i, port := range free { // addresses at which nothing listens
				env.Setenv(fmt.Sprintf("UNUSED%d", i), fmt.Sprintf("127.0.0.1:%d", port))
			}
			return err
		},
	})
}

// await repeats a command until its output contains a text: await TEXT eider ARGS...
func await(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: await TEXT COMMAND [ARGS]")
	}
	ts.Check(eidertest.Until("the output contains "+args[0], func() bool {
		return ts.Exec(args[1], args[2:]...) == nil && strings.Contains(ts.ReadFile("stdout"), args[0])
	}))
}

// status runs a command and checks its exit status: status N eider ARGS...
func status(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status N COMMAND [ARGS]")
	}
	want := args[0]
	err := ts.Exec(args[1], args[2:]...)
	got := "0"
	if err != nil {
		got = strings.TrimPrefix(err.Error(), "exit status ")
	}
	if got != want {
		ts.Fatalf("%s: exit status %s, want %s", strings.Join(args[1:], " "), got, want)
	}
}

// systemd does not restart a node if restarting cannot help.
func TestServiceDoesNotRestartOnUsageError(t *testing.T) {
	unit, err := os.ReadFile("../../examples/eider.service")
	require.NoError(t, err)
	// A panic would exit with the same status.
	for _, want := range []string{"on-failure", fmt.Sprintf("RestartPreventExitStatus=%d", exit.Usage), "GOTRACEBACK=crash"} {
		assert.Contains(t, string(unit), want+"\n", "no %q in examples/eider.service", want)
	}
}

// The unit reloads with the same flags that start the node, so that it finds the socket.
func TestServiceReloadsItsOwnNode(t *testing.T) {
	unit, err := os.ReadFile("../../examples/eider.service")
	require.NoError(t, err)

	_, start, started := strings.Cut(string(unit), "\nExecStart=eider node ")
	require.True(t, started)
	flags, _, _ := strings.Cut(start, "\n")

	assert.Equal(t, 1, strings.Count(string(unit), "\nExecReload="))
	assert.Contains(t, string(unit), "\nExecReload=eider config reload "+flags+"\n")
}

func TestNormalizeArgs(t *testing.T) {
	for _, tt := range []struct{ name, line, want string }{
		{
			"the command line of distributed-dns starts a node", "eider -n 0 -c f.json -z zf0.txt -s",
			"eider node -n 0 -c f.json -z zf0.txt -s",
		},
		{"long flags too", "eider --node 0 --config f.json", "eider node --node 0 --config f.json"},
		{"a value of the short form is no command", "eider -n zone -d backup", "eider node -n zone -d backup"},
		{"options before the command", "eider -n 0 -c f.json --json zone show a", "eider zone show -n 0 -c f.json --json a"},
		{"options before the verb", "eider zone --socket list --json list", "eider zone list --socket list --json"},
		{"options before node", "eider -n 0 node -s", "eider node -n 0 -s"},
		{"a misspelled command starts no node", "eider -n 0 zoen list", "eider zoen list"},
		{"a missing command starts no node", "eider --json", "eider"},
		{"help after options", "eider --socket s help zone", "eider zone --help"},
		{"help as the only argument", "eider token add help", "eider token add --help"},
		{"help after --", "eider token remove -- help", "eider token remove -- help"},
		{"--help does not start a node", "eider --help", "eider --help"},
		{"flags after arguments", "eider record add x A 192.0.2.1 --json --ttl 5", "eider record add --json --ttl 5 x A 192.0.2.1"},
		{"a value with =", "eider record add x --ttl=5 A 192.0.2.1", "eider record add --ttl=5 x A 192.0.2.1"},
		{"an unknown word with one hyphen remains an argument", "eider record add x TXT -all", "eider record add x TXT -all"},
		{"nothing is moved after --", "eider record add x TXT -- --json", "eider record add -- x TXT --json"},
		{"an unknown --word is a flag", "eider record add x TXT a --expirse=1h", "eider record add --expirse=1h x TXT a"},
		{"the only data may start with --", "eider record add x TXT --x9Qm3F-_q --ttl 5", "eider record add --ttl 5 x TXT --x9Qm3F-_q"},
		{"also in a removal", "eider record rm x 60 IN TXT --x9Qm3F", "eider record rm x 60 IN TXT --x9Qm3F"},
		{"but not next to other data", "eider record add x TXT a --x9Qm3F", "eider record add --x9Qm3F x TXT a"},
		{"nor before the type", "eider record add x --x9Qm3F TXT --x9Qm3F", "eider record add --x9Qm3F --x9Qm3F x TXT"},
		{"nor if it resembles an option", "eider record remove x TXT --dryrun", "eider record remove --dryrun x TXT"},
		{"nor if another command has that option", "eider record comment x A --yes", "eider record comment --yes x A"},
		{"an empty value means the default", "eider record add x A 192.0.2.1 --ttl= --json", "eider record add --json x A 192.0.2.1"},
		{"it replaces an earlier value", "eider changes --by a --by= --name= --name b", "eider changes --name b"},
		{"but no earlier item of a list", "eider acl add --type A --type=", "eider acl add --type A"},
		{"a line of hyphens is an argument", "eider record add x TXT -----BEGIN", "eider record add x TXT -----BEGIN"},
		{"a flag without its value takes no argument", "eider record add x TXT a --ttl", "eider record add --ttl"},
		{"a command with subcommands and flags", "eider backup FILE -c f.json", "eider backup -c f.json FILE"},
		{"its subcommand", "eider backup verify FILE --json", "eider backup verify --json FILE"},
		{"flags before a subcommand", "eider check --socket s drain 192.0.2.1 --for 1h", "eider check drain --socket s --for 1h 192.0.2.1"},
		{"flags and -- before a subcommand", "eider backup --json -- verify FILE", "eider backup verify --json -- FILE"},
		{"a value that is named like a subcommand", "eider check --socket list", "eider check --socket list"},
		{"-- within data is text", "eider record add x TXT a --json -- b", "eider record add --json -- x TXT a -- b"},
		{"-- within a comment is text", "eider record comment x A a --", "eider record comment -- x A a --"},
		{"-- before data is not", "eider record add x TXT -- a", "eider record add -- x TXT a"},
		{"-- before a hyphen is not", "eider record add x TXT a -- --b", "eider record add -- x TXT a --b"},
		{"help after arguments", "eider record add x TXT a --help", "eider record add --help"},
		{"an unknown subcommand", "eider record bogus --json", "eider record bogus --json"},
		{"help of a command", "eider help record add", "eider record add --help"},
		{"no arguments", "eider", "eider"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			app := newApp(nil, nil, new(strings.Builder))
			args, err := syntax.Normalize(app, strings.Fields(tt.line))
			got := strings.Join(args, " ")
			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
		})
	}
}

// Command lines that would not do what they seem to are refused, or cause a warning.
func TestMisleadingArgumentsAreReported(t *testing.T) {
	for line, want := range map[string]string{
		"zone delete a.test --token-file ''":         "--token-file is empty",
		"zone delete a.test --cert=":                 "--cert is empty",
		"check --socket '' drain 192.0.2.1":          "check drain: --socket is empty",
		"--socket '' zone list":                      "zone list: --socket is empty",
		"record list -c ''":                          "-c is empty",
		"record add x A 192.0.2.1 --owner --dry-run": "--owner needs a value, but --dry-run is an option",
		"acl create --key k --prefix ''":             "--prefix is empty",
		"acl add --type , --type ''":                 "--type is empty",
		"acl add --key k --name a --name ''":         "--name is empty",
		"acl remove 1 --zone ''":                     "--zone is empty",
		"owner release --zone a.test --type ''":      "--type is empty",
		"certificate revoke ann --file ''":           "--file is empty",
		"restore f --zone a.test --as ''":            "--as is empty",
		"zone sync zones --out ''":                   "--out is empty",
		"record remove x A --confirm ''":             "--confirm is empty",
		"record list --type ''":                      "",
		"zone create a.test --template ''":           "",
		"record add x TXT -x9Qm3FqOn1W":              "",
		"record add x TXT -dryrun":                   `warning: "-dryrun" is not an option`,
		"changes --by=--json":                        "",
		"zone dump a.test -o -":                      "",
		"record add x TXT a \u2014dry-run":           "did you mean --dry-run?",
		"record add x TXT -- \u2014dry-run":          "",
		"acl add --key a --key b":                    `warning: --key takes one value; "b" replaces "a"`,
		"acl add --type A --type TXT":                "",
		"-n 0 zone list -n 1":                        "",
		"node --node ''":                             "",
		"zone list --after ''":                       "",
		"key add k --secret YQ==":                    "",
		"record add x TXT ''":                        "",
		"record add x TXT a -- b --json":             "could be text or the end of the options",
		"record add x TXT a -lenient":                `warning: "-lenient" is not an option`,
		"record set x TXT a -expirse 1h":             `warning: "-expirse" is not an option`,
		"record add x TXT a -- -dry-run":             "",
		"record add x TXT v=spf1 -mx -all":           "",
		"record add x TXT -----BEGIN -1 - ab":        "",
	} {
		t.Run(line, func(t *testing.T) {
			args := strings.Fields("eider " + line)
			for i := range args {
				args[i] = strings.Trim(args[i], "'")
			}

			var out strings.Builder
			if _, err := syntax.Normalize(newApp(nil, nil, &out), args); err != nil {
				out.WriteString(err.Error())
			}

			if want == "" {
				assert.Empty(t, out.String())
			} else {
				assert.Contains(t, out.String(), want)
			}
		})
	}
}

// The error for an invalid flag value describes valid values.
func TestBadValues(t *testing.T) {
	for args, want := range map[string]string{
		"record add x.test A 192.0.2.1 --timeout 2w": `--timeout: invalid duration "2w"; for example 30s, 10m or 24h`,
		"record remove x.test A --confirm 10":        `--confirm: invalid duration "10"; for example 30s, 10m or 24h`,
		"zone list --limit many":                     `--limit: invalid number "many"`,
	} {
		var out strings.Builder
		status := run(append([]string{"eider"}, strings.Fields(args)...), strings.NewReader(""), &out, &out)
		assert.Equal(t, exit.Usage, status, args)
		assert.Contains(t, out.String(), want, args)
	}
}

// Every command has a summary and an example.
func TestHelp(t *testing.T) {
	app := newApp(nil, nil, nil)
	var walk func(path string, commands []*cli.Command)
	walk = func(path string, commands []*cli.Command) {
		for _, cmd := range commands {
			name := path + " " + cmd.Name
			assert.NotEmpty(t, cmd.Usage, "the summary of %s", name)
			if len(cmd.Subcommands) == 0 && !cmd.Hidden {
				assert.Regexp(t, "(?m)"+name+"( |$)", cmd.Description, "an example of %s", name)
			}
			walk(name, cmd.Subcommands)
		}
	}

	walk("eider", app.Commands)
}

// Flag names are unique within a command; the flag package panics on duplicates.
func TestFlagsAreUnique(t *testing.T) {
	var walk func(path string, commands []*cli.Command)
	walk = func(path string, commands []*cli.Command) {
		for _, cmd := range commands {
			seen := map[string]bool{}
			for _, f := range cmd.Flags {
				for _, name := range f.Names() {
					assert.False(t, seen[name], "%s %s: duplicate flag %s", path, cmd.Name, name)
					seen[name] = true
				}
			}
			walk(path+" "+cmd.Name, cmd.Subcommands)
		}
	}
	walk("eider", newApp(nil, nil, nil).Commands)
}

// run returns the exit status instead of exiting.
func TestRun(t *testing.T) {
	for _, tt := range []struct {
		args []string
		want int
	}{
		{[]string{"eider", "version"}, exit.OK},
		{[]string{"eider", "config", "check", "no-such-file"}, exit.Failed},
		{[]string{"eider", "bogus"}, exit.Usage},
	} {
		var out, errs bytes.Buffer
		assert.Equal(t, tt.want, run(tt.args, strings.NewReader(""), &out, &errs), "%v", tt.args)
		if tt.want != exit.OK {
			assert.Regexp(t, "^eider: ", errs.String(), "%v", tt.args)
		}
	}
	_, err := os.Stat("eider-data")
	assert.Error(t, err, "a data directory was created")
}

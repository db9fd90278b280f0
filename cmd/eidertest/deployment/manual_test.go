package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Commands that users paste from these pages work in all common shells. Interactive zsh treats # as
// an argument, so they must not contain comments.
func TestManualBlocksArePortable(t *testing.T) {
	t.Parallel()
	for _, page := range []string{
		"install", "first-cluster", "containers", "monitoring", "zones", "history",
		"migration", "members", "access", "dynamic-update", "recovery",
		"first-day", "offline-ca", "input-lines", "migration-without-import", "reference/faults", "upgrade", "theft",
		"reference/kerberos", "reference/openid", "reference/credentials", "reference/nodes",
	} {
		text, err := os.ReadFile("../../../docs/" + page + ".md")
		require.NoError(t, err)
		for _, rest := range strings.Split(string(text), "\n```sh\n")[1:] {
			block, _, _ := strings.Cut(rest, "\n```")
			assert.NotRegexp(t, `(?m)(^|\s)#`, block, "docs/%s.md: shell block contains a comment", page)
			if strings.HasSuffix(block, "&&") { // a fragment of another block
				continue
			}
			for _, shell := range []string{"sh", "bash", "zsh"} {
				if path, err := exec.LookPath(shell); err == nil {
					out, err := exec.Command(path, "-n", "-c", block).CombinedOutput()
					assert.NoError(t, err, "docs/%s.md, %s: %v\n%s\n%s", page, shell, err, out, block)
				}
			}
		}
	}
}

// exampleWorkspace returns a directory with bin/eider and the examples, in which the ports are
// replaced with free ones.
func exampleWorkspace(t *testing.T) (dir string, remapPorts func(string) string) {
	t.Helper()
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	ports, err := eidertest.FreePorts(48) // enough for all examples
	require.NoError(t, err)
	mapped := map[string]string{}

	remapPorts = func(text string) string {
		return regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(text, func(addr string) string {
			if mapped[addr] == "" {
				mapped[addr] = "127.0.0.1:" + strconv.Itoa(ports[len(mapped)])
			}
			return mapped[addr]
		})
	}

	dir = t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "bin"), 0o755))
	require.NoError(t, os.Symlink(Binary, filepath.Join(dir, "bin", "eider")))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "examples"), 0o755))
	examples, err := os.ReadDir(filepath.Join(root, "examples"))
	require.NoError(t, err)

	for _, e := range examples {
		if e.IsDir() { // examples for other environments
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, "examples", e.Name()))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "examples", e.Name()), []byte(remapPorts(string(text))), 0o644))
	}
	return dir, remapPorts
}

// The quick start in README.md works: a line typed into `make run`, then a query to another node.
// Its cluster can sign zones.
func TestManualQuickStart(t *testing.T) {
	t.Parallel()
	dig, err := exec.LookPath("dig")
	if err != nil {
		t.Skip("dig is not installed")
	}

	workspace, remapPorts := exampleWorkspace(t)
	config, err := os.ReadFile("../../../cluster-config.json")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(workspace, "cluster-config.json"), []byte(remapPorts(string(config))), 0o644))

	cmd := exec.Command("sh", "examples/run.sh", "bin/eider")
	cmd.Dir = workspace
	cmd.WaitDelay = 10 * time.Second
	out, err := os.Create(filepath.Join(workspace, "output"))
	require.NoError(t, err)
	defer out.Close()

	printed := func(text string) func() bool {
		return func() bool {
			all, err := os.ReadFile(out.Name())
			return err == nil && strings.Contains(string(all), text)
		}
	}

	cmd.Stdout = out
	cmd.Stderr = out
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	defer func() {
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM)) // stops the nodes
		assert.NoError(t, cmd.Wait())
	}()

	// A typed line reaches another node.
	testenv.Until(t, "three nodes", printed("Three nodes are running"))
	_, err = stdin.Write([]byte("ADD: new.example.org A 192.0.2.77\n"))
	require.NoError(t, err)
	testenv.Until(t, "OK", printed("OK index="))
	_, port, _ := strings.Cut(remapPorts("127.0.0.1:10063"), ":")
	digArgs := []string{"@127.0.0.1", "-p", port, "new.example.org", "A", "+short"}
	testenv.Until(t, "response from another node", func() bool {
		answer, err := exec.Command(dig, digArgs...).Output()
		return err == nil && string(answer) == "192.0.2.77\n"
	})

	sign := exec.Command(timelimit.Command(Binary), "zone", "set", "-c", "cluster-config.json", "example.org", "dnssec=on")
	sign.Dir = workspace
	signed, err := sign.CombinedOutput()
	require.NoError(t, err, string(signed))
	testenv.Until(t, "signed response", func() bool {
		answer, err := exec.Command(dig, append(digArgs, "+dnssec")...).Output()
		return err == nil && strings.Contains(string(answer), " example.org. ") // the signer of the RRSIG
	})

	second := exec.Command("sh", "examples/run.sh", "bin/eider")
	second.Dir = workspace
	refusal, err := second.CombinedOutput()
	assert.Error(t, err, "a second concurrent run")
	assert.Regexp(t, `node 0 of an earlier run is still running, so nothing was started[^$]*Ctrl-C in its terminal, or: kill( \d+){3}\n$`,
		string(refusal))
}

// transcriptStep is a command of a transcript, with the output that the manual shows below it.
type transcriptStep struct{ command, shown string }

// parseTranscript splits a transcript at its prompts.
func parseTranscript(text string) (steps []transcriptStep) {
	for line := range strings.Lines(text) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			steps = append(steps, transcriptStep{command: command})
		} else {
			steps[len(steps)-1].shown += line
		}
	}
	return steps
}

// withActualNumbers replaces the serial and the change number in docs/history.md, which a reader
// copies from earlier output.
func withActualNumbers(script string) string {
	const (
		firstChange = "eider record add oops.example.org"
		findSerial  = `serial=$(eider zone list --json | sed -n 's/.*"example.org.".*"serial":\([0-9]*\).*/\1/p')`
		mistake     = "eider record add typo.example.org A 192.0.2.67"
		findChange  = `$(sed 's/.* change=\([0-9]*\).*/\1/' response)`
	)

	return strings.NewReplacer(
		firstChange, findSerial+"\n"+firstChange,
		"example.org 2026010101", "example.org $serial",
		mistake, mistake+" | tee response",
		"eider undo 37", "eider undo "+findChange,
	).Replace(script)
}

// The blocks named "runs" work on the cluster of the trial, which uses free ports here.
// The API examples run if curl is installed.
func TestManualWalkthrough(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	block := ""
	for _, step := range parseTranscript(ManualBlocks(t, "trial:")[0]) {
		block += step.command
	}
	block += "PATH=$PWD/bin:$PATH\n" + withActualNumbers(strings.Join(ManualBlocks(t, "runs:"), ""))
	var tasks []apiTask
	wants := []string{"192.0.2.10", "OK leader=", "OK index="}
	if _, err := exec.LookPath("curl"); err == nil {
		block += ManualBlock(t, "with curl:")
		tasks = apiTasks(t)
		block += strings.ReplaceAll(ManualBlock(t, "api:")+apiTaskScript(tasks), ":8080", ":10081") // the port of the trial
		wants = append(wants, `"object_type":"record"`, `"name":"example.net."`)
	}

	config, err := os.ReadFile(filepath.Join(root, "cluster-config.json"))
	require.NoError(t, err)
	ports, err := eidertest.FreePorts(10)
	require.NoError(t, err)
	port := regexp.MustCompile(`127\.0\.0\.1[: ]\d+`) // nsupdate separates the port with a space
	mapped := map[string]string{}

	remapPorts := func(text string) string {
		return port.ReplaceAllStringFunc(text, func(addr string) string {
			host := addr[:len("127.0.0.1:")]
			number := addr[len("127.0.0.1:"):]
			if mapped[number] == "" {
				mapped[number] = strconv.Itoa(ports[len(mapped)])
			}
			return host + mapped[number]
		})
	}

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cluster-config.json"), []byte(remapPorts(string(config))), 0o644))
	require.NoError(t, os.Symlink(filepath.Join(root, "examples"), filepath.Join(dir, "examples")))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	require.NoError(t, os.Symlink(Binary, filepath.Join(dir, "bin", "eider")))

	script := "set -eu\ntrap 'kill -9 $(jobs -p) 2>/dev/null' EXIT\n" + remapPorts(block)
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir = dir
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "the commands of the manual failed:\n%s", out)

	t.Logf("%s", out)
	CheckShownOutput(t, "runs", string(out))
	if tasks != nil {
		checkAPITasks(t, tasks, string(out))
		CheckShownOutput(t, "api", string(out))
	}
	for _, want := range wants {
		assert.Contains(t, string(out), want)
	}
}

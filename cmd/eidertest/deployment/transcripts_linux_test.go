package deployment_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// recipeNode starts the node for the recipes. As the only one, it neither lags nor loses an election.
const recipeNode = `$ PATH=$PWD/bin:$PATH
$ echo '{"secret_file": "key", "nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}}' > cluster-config.json
$ eider key init-secret
$ eider node -n 0 -c cluster-config.json -s &
$ eider cluster wait --leader --timeout 60s
OK leader=0
`

// removeRecipeData removes all zones and views from the node of the recipes.
const removeRecipeData = `$ eider zone list | cut -f1 | xargs -n1 eider zone delete --yes
$ if eider view list office; then eider view remove office; fi
`

// Each command in the README and the trial prints the lines below it.
func TestManualTranscripts(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows unsigned zones")
	if _, err := exec.LookPath("dig"); err != nil {
		t.Skip("dig is not installed")
	}

	for _, name := range []string{"readme", "trial"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			blocks := ManualBlocks(t, name+":")
			require.NotEmpty(t, blocks, "the manual has no such transcript")

			shell := startReaderShell(t)
			for _, block := range blocks {
				err := shell.followBlock(block)
				if err != nil && strings.Contains(block, " < ") {
					// If a line on standard input has met an election, only a restart of the node repeats it.
					err = shell.followBlock(block)
				}
				require.NoError(t, err)
			}
		})
	}
}

// Each recipe prints what it shows, both after those above it and with only the zone of the first one.
func TestManualRecipesAreIndependent(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows unsigned zones")
	RequireTools(t, "dig")
	recipes := ManualBlocks(t, "recipe:")
	createZone, _, _ := strings.Cut(recipes[0], "\n")

	shell := startReaderShell(t)
	require.NoError(t, shell.followBlock(recipeNode))
	require.NoError(t, shell.followBlock(strings.Join(recipes, "")))

	for _, recipe := range recipes[1:] {
		require.NoError(t, shell.followBlock(removeRecipeData+createZone+"\n"))
		require.NoError(t, shell.followBlock(recipe))
	}
}

// readerShell is the shell of a reader, which keeps its variables and jobs between commands.
type readerShell struct {
	t          *testing.T
	input      io.Writer
	remapPorts func(string) string
}

func startReaderShell(t *testing.T) *readerShell {
	t.Helper()
	dir, remapPorts := exampleWorkspace(t)
	config, err := os.ReadFile("../../../cluster-config.json")
	require.NoError(t, err)
	WriteFile(t, filepath.Join(dir, "cluster-config.json"), remapPorts(string(config)))

	cmd := exec.Command("bash")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C")
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = input.Close()
		_ = cmd.Wait()
	})

	_, err = fmt.Fprintln(input, "trap 'kill -9 $(jobs -p); wait' EXIT")
	require.NoError(t, err)
	return &readerShell{t: t, input: input, remapPorts: remapPorts}
}

func (s *readerShell) followBlock(block string) error {
	s.t.Helper()
	for _, step := range parseTranscript(block) {
		if err := s.follow(step); err != nil {
			return err
		}
	}
	return nil
}

// follow runs a step, and compares its output. Like a reader, it repeats a query that a node answers
// too early, and a change that meets an election.
func (s *readerShell) follow(step transcriptStep) error {
	s.t.Helper()
	if step.shown == "" {
		if out, ok := s.run(step.command); !ok {
			return fmt.Errorf("%sfailed:\n%s", step.command, out)
		}
		return nil
	}

	// A late change that had an unknown outcome can add to the records that a file removes.
	varies := []string{`leader=\d`, `removed=\d`}
	var out string
	var matches, mayBeApplied bool
	_ = eidertest.Until("the shown output", func() bool { // reported below, with the output
		out, _ = s.run(step.command)
		hadNoEffect := strings.HasPrefix(out, "UNCHANGED") || strings.HasPrefix(out, "NOT-FOUND")
		matches = (mayBeApplied && hadNoEffect) || ContainsShown(out, step.shown, varies)
		mayBeApplied = mayBeApplied || strings.Contains(out, "unknown")

		isQuery := strings.HasPrefix(step.command, "dig ")
		hasFailed := !strings.HasPrefix(out, "OK")
		return matches || (!isQuery && !hasFailed)
	})
	if !matches {
		return fmt.Errorf("the manual shows\n%s%sbut the output is\n%s", step.command, step.shown, out)
	}
	return nil
}

// run types a command with free ports in place of the manual's, and waits for its end.
func (s *readerShell) run(command string) (out string, ok bool) {
	s.t.Helper()
	command = s.remapPorts(strings.Replace(command, "@127.0.0.1 -p ", "@127.0.0.1:", 1))
	command = strings.Replace(command, "@127.0.0.1:", "@127.0.0.1 -p ", 1)
	if strings.HasPrefix(command, "kill ") {
		// The test types faster than a node exits and releases its files.
		command += "wait " + strings.Join(regexp.MustCompile(`\$node\d`).FindAllString(command, -1), " ") + " || true\n"
	}

	dir := s.t.TempDir()
	_, err := fmt.Fprintf(s.input, "{ %s} < /dev/null > %q 2>&1; echo $? > %q\n", command, dir+"/output", dir+"/status")
	require.NoError(s.t, err)
	var status []byte
	testenv.Until(s.t, "the end of "+command, func() bool {
		status, _ = os.ReadFile(dir + "/status")
		return len(status) > 0
	})

	printed, err := os.ReadFile(dir + "/output")
	require.NoError(s.t, err)
	s.t.Logf("$ %s%s", command, printed)
	return string(printed), status[0] == '0'
}

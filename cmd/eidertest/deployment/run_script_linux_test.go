package deployment_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// `make run` starts a console only if that can edit lines. Otherwise its read would suspend a background job.
func TestRunScriptOnATerminal(t *testing.T) {
	t.Parallel()
	for script, wantConsole := range map[string]bool{
		"exec sh examples/run.sh bin/eider >output":      true,
		"exec sh examples/run.sh bin/eider >output 2>&1": false,
	} {
		t.Run(fmt.Sprint("console=", wantConsole), func(t *testing.T) {
			workspace, remapPorts := exampleWorkspace(t)
			config, err := os.ReadFile("../../../cluster-config.json")
			require.NoError(t, err)
			WriteFile(t, filepath.Join(workspace, "cluster-config.json"), remapPorts(string(config)))

			keyboard, terminal := OpenTerminal(t)
			go func() { _, _ = io.Copy(io.Discard, keyboard) }() // ends with the terminal

			cmd := exec.Command("sh", "-c", script)
			cmd.Dir = workspace
			cmd.Env = append(os.Environ(), "TERM=xterm")
			cmd.Stdin = terminal
			cmd.Stderr = terminal
			require.NoError(t, cmd.Start())
			defer func() {
				require.NoError(t, cmd.Process.Signal(syscall.SIGTERM)) // stops the nodes
				require.NoError(t, cmd.Wait())
			}()

			var output string
			waitFor := func(text string) {
				testenv.Until(t, text, func() bool {
					data, _ := os.ReadFile(filepath.Join(workspace, "output")) // may not exist yet
					output = string(data)
					return strings.Contains(output, text)
				})
			}
			waitFor("type ADD: ")
			WantTexts(t, output, "ready: 3 of 3 nodes are up", "example.org")
			_, err = keyboard.WriteString("HELP\nADD: new.example.org A 192.0.2.77\n")
			require.NoError(t, err)
			waitFor("OK index=")

			hasConsole := strings.Contains(output, "LIST [NAME")
			assert.Equal(t, wantConsole, hasConsole, "console %t, want %t:\n%s", hasConsole, wantConsole, output)
		})
	}
}

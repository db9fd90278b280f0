package surroundings_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The operator acts only through lines of shell, which are recorded. So the script of a failure has
// what was run. Only processes are started and stopped by the harness; the script has functions for that.
//
// The log of a test is indented. Therefore the script has no here-documents.

const scriptHeader = `#!/bin/bash
# Run it as root, with eider on the PATH: unshare --net --pid --fork bash FILE
PATH=$PATH:/usr/sbin; cd "$(mktemp -d)"; ip link set lo up
start() { "${@:2}" </dev/null >>"$1.log" 2>&1 & echo $! >"$1.pid"; }
signal() { kill -s "$1" "$(cat "$2.pid")"; }
stop() { signal "$1" "$2"; wait "$(cat "$2.pid")"; }
`

// maxShownLines is the number of lines of a command's output that the script repeats as comments.
const maxShownLines = 12

// script is the record of a run.
type script struct{ parts []*scriptPart }

// scriptPart is a command with its output, or a comment.
type scriptPart struct {
	text     string
	isUnused bool // a backup that no step has restored
}

// add records a line without running it.
func (s *script) add(format string, args ...any) *scriptPart {
	part := &scriptPart{text: fmt.Sprintf(format, args...)}
	s.parts = append(s.parts, part)
	return part
}

// addCommand records a line that has run, and the start of its output.
func (s *script) addCommand(line, output string) *scriptPart {
	part := s.add("%s", line)
	shown := 0
	for text := range strings.Lines(output) {
		if shown == maxShownLines {
			part.text += "\n#> ..."
			break
		}
		part.text += "\n#> " + strings.TrimRight(text, "\n")
		shown++
	}
	return part
}

func (s *script) String() string {
	var b strings.Builder
	b.WriteString(scriptHeader)
	for _, part := range s.parts {
		if !part.isUnused {
			b.WriteString(part.text + "\n")
		}
	}
	return b.String()
}

// printCommand returns a command that prints text, with the working directory in place of dir.
func printCommand(text, dir string) string {
	command := `printf '%s\n'`
	for line := range strings.Lines(text) {
		quoted := strings.ReplaceAll(strings.TrimRight(line, "\n"), "'", `'\''`)
		command += " '" + strings.ReplaceAll(quoted, dir, `'"$PWD"'`) + "'"
	}
	return command
}

// shell runs a line without recording it. It repeats a command that an election has interrupted,
// and reports whether it has done so.
func (w *world) shell(line string) (output string, wasRepeated bool, err error) {
	for attempt := 1; ; attempt++ {
		output, err = TryShell(w.t, w.cluster, fmt.Sprintf("set -o pipefail; export EIDER_SOCKET=%q; %s", w.node.Socket, line))
		wasInterrupted := strings.Contains(output, "not done") || strings.Contains(output, "outcome unknown")
		if err == nil || !wasInterrupted || attempt == MaxElectionRetries {
			return output, attempt > 1, err
		}
	}
}

// try runs and records a line that the cluster may refuse.
func (w *world) try(format string, args ...any) (output string, ok bool) {
	return w.run(fmt.Sprintf(format, args...), true)
}

// must runs and records a line. It must succeed, unless it is a repetition.
func (w *world) must(format string, args ...any) (output string) {
	output, _ = w.run(fmt.Sprintf(format, args...), w.isRepeating)
	return output
}

func (w *world) run(line string, mayFail bool) (output string, ok bool) {
	output, wasRepeated, err := w.shell(line)
	w.script.addCommand(line, output)
	w.transcript += line + "\n" + output

	if err != nil && !mayFail && !wasRepeated {
		w.fail("a command has failed", fmt.Sprintf("%s: %v\n%s", line, err, output))
	}
	if err != nil {
		w.counts.refused++
	}
	return output, err == nil
}

// writeFile writes a file below the working directory.
func (w *world) writeFile(name, text string) {
	WriteFile(w.t, w.path(name), text)
	w.recordFile(name)
}

// recordFile adds a command to the script that writes an existing file.
func (w *world) recordFile(name string) {
	w.script.add("%s >%s", printCommand(w.readFile(name), w.cluster.Dir), name)
}

func (w *world) readFile(name string) string {
	text, err := os.ReadFile(w.path(name))
	require.NoError(w.t, err)
	return string(text)
}

func (w *world) path(name string) string { return filepath.Join(w.cluster.Dir, name) }

// A script that was copied from the indented log writes the same files in another directory.
func TestScriptReproducesFiles(t *testing.T) {
	const text = "$TTL 1\n  storage: \"/first/knot\"\n\nit's 100%s `here` \\n\n"
	dir := t.TempDir()

	got, err := RunProgram(t, nil, "", "sh", "-c", fmt.Sprintf("cd %q\n        %s", dir, printCommand(text, "/first")))
	require.NoError(t, err)

	assert.Equal(t, strings.ReplaceAll(text, "/first", dir), got)
}

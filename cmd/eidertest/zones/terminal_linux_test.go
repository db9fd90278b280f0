package zones_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A node in a background job serves queries although it cannot read the terminal. In the
// foreground, it reads lines from it.
func TestNodeAsBackgroundJob(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"auto_zone": true})
	node := c.Nodes[0]

	ptmx, terminal := OpenTerminal(t)
	shell := exec.Command("sh", "-c", `set -m; setpriv --pdeathsig KILL "$@" & read line; fg`, "sh", Binary, "node",
		"-n", node.ID, "-c", c.Config)
	shell.Stdin = terminal
	shell.Stdout = terminal
	shell.Stderr = terminal
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, shell.Start())
	defer func() { _ = shell.Process.Kill() }() // also kills the node

	var mu sync.Mutex
	var screen strings.Builder
	shows := func(text string) bool { mu.Lock(); defer mu.Unlock(); return strings.Contains(screen.String(), text) }
	go func() {
		b := make([]byte, 4096)
		for {
			n, err := ptmx.Read(b)
			mu.Lock()
			screen.Write(b[:n])
			mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	defer func() {
		if t.Failed() {
			mu.Lock()
			t.Log(Tail(screen.String(), 3000))
			mu.Unlock()
		}
	}()

	testenv.Until(t, "the node accepts a change in the background", func() bool {
		got, err := node.Line("ADD: back.zone.test A 192.0.2.1")
		return err == nil && strings.HasPrefix(got, "OK")
	})
	WaitData(t, node, "back.zone.test.", dns.TypeA, "192.0.2.1")

	// The shell reads a line and runs fg.
	_, err := ptmx.WriteString("\n")
	require.NoError(t, err)
	testenv.Until(t, "the job is in the foreground", func() bool {
		return shows("setpriv") // fg prints the command
	})

	_, err = ptmx.WriteString("ADD: front.zone.test A 192.0.2.2\n")
	require.NoError(t, err)
	WaitData(t, node, "front.zone.test.", dns.TypeA, "192.0.2.2")

	_, err = ptmx.WriteString("ADD: front.zone.test TXT all\x1b[D-\n")
	require.NoError(t, err)
	testenv.Until(t, "an arrow key is refused", func() bool { return shows("contains an escape sequence") })

	_, err = ptmx.WriteString("\x03") // Ctrl-C
	require.NoError(t, err)
	// The output may lag behind the exit.
	testenv.Until(t, "Ctrl-C stops the node cleanly", func() bool { return shows("node 0 has stopped") })
	_ = shell.Wait()
}

// onTerminal runs a command on a terminal of 60 columns, and returns the screen.
func onTerminal(t *testing.T, dir, input string, words ...string) string {
	t.Helper()
	ptmx, terminal := OpenTerminal(t)
	require.NoError(t, unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 60}))
	_, err := ptmx.WriteString(input)
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), timelimit.Command(Binary), words...)
	cmd.Dir = dir
	cmd.Stdin = terminal
	cmd.Stdout = terminal
	cmd.Stderr = terminal
	require.NoError(t, cmd.Start())
	terminal.Close()
	screen, _ := io.ReadAll(ptmx) // ends with EIO
	_ = cmd.Wait()                // the caller checks the screen
	return strings.ReplaceAll(string(screen), "\r", "")
}

func TestCommandsAdaptToATerminal(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	socket := "--socket=" + c.Nodes[0].Socket
	for line, want := range map[string]string{"status": "1 of 1 up", "cluster status": "VERSION", "status --help": "USAGE:"} {
		screen := onTerminal(t, c.Dir, "", append(strings.Fields(line), socket)...)
		WantTexts(t, screen, want)
		for row := range strings.SplitSeq(screen, "\n") {
			if !strings.Contains(row, "/") { // a path is never broken
				assert.LessOrEqual(t, len(row), 60, "%s: %s", line, row)
			}
		}
	}
	for _, answer := range []string{"n", "y"} {
		screen := onTerminal(t, c.Dir, answer+"\n", "backup", "list", socket)
		_, err := os.Stat(filepath.Join(c.Dir, "list"))
		assert.Equal(t, answer == "y", err == nil, "the file after the answer %s: %v\n%s", answer, err, screen)
	}
}

// Lists are adapted to a reader only on a terminal.
func TestListsOnATerminal(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	RunLines(t, c, "zone create list.test dnssec=on")
	testenv.Until(t, "the zone is signed", func() bool {
		return strings.Contains(Run(t, c, "record", "list", "--zone", "list.test"), "\tRRSIG\t")
	})

	for _, tt := range []struct{ line, want, unwanted string }{
		{line: "zone list", want: "SERIAL  TYPE"},
		{line: "zone list | cat", want: "\tprimary", unwanted: "SERIAL"},
		{line: "zone list --json", want: `"list.test."`, unwanted: "SERIAL"},
		{line: "record list --zone list.test", want: "this list omits", unwanted: "\tRRSIG\t"},
		{line: "record list --zone list.test --type RRSIG", want: "\tRRSIG\t", unwanted: "omits"},
		{line: "record list --zone list.test | cat", want: "\tRRSIG\t", unwanted: "omits"},
		{line: "record list list.test | grep SOA", want: "this lists only the apex"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			user := NewTypist(t, "dumb", "sh", "-c", `"$0" `+tt.line+"; echo finished", Binary)
			user.Cmd.Env = append(user.Cmd.Env, "EIDER_SOCKET="+c.Nodes[0].Socket)
			require.NoError(t, user.Cmd.Start())
			user.Press("", "finished")
			user.WantExit(0)

			assert.Contains(t, user.Screen(), tt.want)
			if tt.unwanted != "" {
				assert.NotContains(t, user.Screen(), tt.unwanted)
			}
		})
	}
}

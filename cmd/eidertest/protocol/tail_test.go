package protocol_test

import (
	"bufio"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// `eider tail` prints matching queries until Ctrl-C, and then a count.
func TestTail(t *testing.T) {
	t.Parallel()
	node := StartCluster(t, 1, nil).Nodes[0]
	cmd := exec.Command(Binary, "tail", "--socket", node.Socket, "--zone", "wild.zone.test", "--for", "10m")
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, eidertest.StartBound(cmd))
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	lines := make(chan string, 1000)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
		_, _ = io.Copy(io.Discard, out)
	}()
	line := ""
	require.NoError(t, eidertest.Until("a query is shown", func() bool {
		_, _ = node.Ask("udp", "www.zone.test.", dns.TypeA)
		_, _ = node.Ask("tcp", "\\027[31mred.wild.zone.test.", dns.TypeTXT)
		select {
		case line = <-lines:
			return true
		case <-time.After(100 * time.Millisecond):
			return false
		}
	}))
	if !regexp.MustCompile(`^\d\d:\d\d:\d\d\.\d{3}  127\.0\.0\.1 +tcp +\\027\[31mred\.wild\.zone\.test\. +TXT +NOERROR +\d+$`).
		MatchString(line) {
		t.Errorf("got %q", line)
	}
	require.NoError(t, cmd.Process.Signal(syscall.SIGINT))
	for next := range lines {
		if strings.Contains(next, "www.zone.test") {
			t.Errorf("a query outside the filter was printed: %q", next)
		}
		line = next
	}
	if err := cmd.Wait(); err != nil || !regexp.MustCompile(`^; \d+ queries, 0 of them hidden$`).MatchString(line) {
		t.Errorf("last line %q, exit error %v", line, err)
	}
}

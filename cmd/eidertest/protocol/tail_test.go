package protocol_test

import (
	"bufio"
	"io"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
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
	testenv.Until(t, "a query is shown", func() bool {
		_, _ = node.Ask("udp", "www.zone.test.", dns.TypeA)
		_, _ = node.Ask("tcp", "\\027[31mred.wild.zone.test.", dns.TypeTXT)
		select {
		case line = <-lines:
			return true
		case <-time.After(100 * time.Millisecond):
			return false
		}
	})
	assert.True(t, regexp.MustCompile(`^\d\d:\d\d:\d\d\.\d{3}  127\.0\.0\.1 +tcp +\\027\[31mred\.wild\.zone\.test\. +TXT +NOERROR +\d+$`).
		MatchString(line), "got %q", line)
	require.NoError(t, cmd.Process.Signal(syscall.SIGINT))
	for next := range lines {
		assert.NotContains(t, next, "www.zone.test", "a query outside the filter was printed")
		line = next
	}
	err = cmd.Wait()
	require.NoError(t, err)
	assert.Regexp(t, `^; \d+ queries, 0 of them hidden$`, line)
}

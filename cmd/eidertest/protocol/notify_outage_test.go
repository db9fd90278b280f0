package protocol_test

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// After 100 unanswered messages, the leader pauses between messages to a secondary, twice as long
// each time. A transfer request of the secondary ends the pause.
func TestTransferEndsPauseOfSilentSecondary(t *testing.T) {
	SkipIfSigned(t, "signing many zones takes long")
	t.Parallel()
	const zones, longPause = 110, 3 * time.Second
	secondary, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	var last, gap atomic.Int64 // time of the last message, and the duration of the pause before it
	done := make(chan struct{})
	t.Cleanup(func() { secondary.Close(); <-done })
	go func() {
		defer close(done)
		for buf, n := make([]byte, 1500), 0; ; n++ {
			if _, _, err := secondary.ReadFrom(buf); err != nil {
				return
			}
			now := time.Now().UnixNano()
			before := last.Swap(now)
			if n > 100 {
				gap.Store(now - before)
			}
		}
	}()

	c := StartCluster(t, 1, nil)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")
	var ops []string
	for i := range zones {
		ops = append(ops, fmt.Sprintf(`{"do":"create-zone","name":"z%d.test.","servers":["ns.invalid."]},`+
			`{"do":"set-zone","name":"z%[1]d.test.","settings":{"notify":"only:%s"}}`,
			i, strings.Replace(secondary.LocalAddr().String(), ":", "@", 1)))
	}
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	status, body, _ := a.Do("POST", "/eider/v1/changes", `{"ops":[`+strings.Join(ops, ",")+`]}`)
	require.Equal(t, http.StatusOK, status, "posting the changes: got %d %s, want 200", status, body)
	testenv.Until(t, "a pause of 4 s has ended", func() bool { return time.Duration(gap.Load()) > longPause })

	// Without the transfer, the next two messages would take 8 s and 16 s.
	start := time.Now()
	_, serial := TransferOf(c.Nodes[0].Query, "zone.test", "")
	require.NotZero(t, serial, "the transfer failed")
	for range 2 {
		before := last.Load()
		testenv.Until(t, "the next message", func() bool { return last.Load() != before })
	}
	took := time.Since(start)
	assert.LessOrEqual(t, took, 15*time.Second, "two messages after the transfer took %v", took)
}

package protocol_test

import (
	"net"
	"os"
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

// A paused or wiped node has outdated access rules, but must decide like the others. A wrong
// refusal matters too, because clients do not retry it.
func TestUpdateOnLaggingNode(t *testing.T) {
	t.Parallel()
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	leader := LeaderIndex(t, c)
	at := c.Nodes[leader]
	lagging := c.Nodes[(leader+1)%3]

	message := func() []byte {
		msg, _ := signedUpdate(t, time.Now(), func(m *dns.Msg) {
			m.Insert([]dns.RR{
				&dns.A{Hdr: dns.RR_Header{Name: "away.zone.test.", Rrtype: dns.TypeA, Class: 1, Ttl: 60}, A: net.IPv4(192, 0, 2, 1)},
			})
		})
		return msg
	}

	// The rule changes while the node is paused.
	for i := range 4 {
		for _, step := range []struct {
			args []string
			want int
		}{
			{args: []string{"acl", "remove", "1"}, want: dns.RcodeRefused},
			{args: []string{"acl", "add", "--zone", "zone.test", "--key", "ddns", "--allow", "update"}, want: dns.RcodeSuccess},
		} {
			lagging.Signal(syscall.SIGSTOP)
			Run(t, c, append(step.args, "-n", at.ID)...)
			msg := message()
			responses := make(chan *dns.Msg, 1)

			go func() {
				reply, _ := sendUDP(lagging.Query, msg, eidertest.Patience)
				responses <- reply
			}()
			lagging.Signal(syscall.SIGCONT)
			reply := <-responses
			require.NotNil(t, reply, "round %d, after %v", i, step.args)
			assert.Equal(t, step.want, reply.Rcode, "round %d, after %v", i, step.args)
		}
	}

	// The node gets an update while it starts without data.
	lagging.Kill()
	require.NoError(t, os.RemoveAll(lagging.DataDir))
	started := make(chan error, 1)
	go func() { started <- lagging.Start() }()
	testenv.Until(t, "a response from the wiped node", func() bool {
		reply, _ := sendUDP(lagging.Query, message(), 500*time.Millisecond)
		if reply != nil {
			assert.Equal(t, dns.RcodeSuccess, reply.Rcode)
		}
		return reply != nil
	})
	require.NoError(t, <-started)
}

package nodes_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// An isolated node applies stale_answer after stale_limit, also across a restart. It recovers on
// contact with a leader.
func TestStaleLimit(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	b, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var config map[string]any
	require.NoError(t, json.Unmarshal(b, &config))

	nodes := config["nodes"].(map[string]any)
	nodes["1"].(map[string]any)["stale_limit"] = "2s"
	nodes["1"].(map[string]any)["stale_answer"] = "ede"
	nodes["1"].(map[string]any)["labels"] = map[string]string{"site": "north", "rack": "3"}
	nodes["2"].(map[string]any)["stale_limit"] = "2s"
	b, err = json.Marshal(config)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, b, 0o644))

	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for _, node := range c.Nodes {
		require.NoError(t, node.Start("-z", ZoneFile(c)))
	}

	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	testenv.Until(t, "another node shows the labels", func() bool {
		out, err := c.Run("cluster", "status", "--socket", c.Nodes[2].Socket)
		return err == nil && strings.Contains(out, " rack=3,site=north ")
	})

	waitState := func(t *testing.T, node *eidertest.Node, rcode int, ede uint16, stale bool) {
		t.Helper()
		testenv.Until(t, "node "+node.ID+" answers "+dns.RcodeToString[rcode], func() bool {
			r, err := node.Ask("udp", "www.zone.test", dns.TypeA)
			var st struct {
				Stale bool `json:"stale"`
			}
			return err == nil && r.Rcode == rcode && extendedErrorCode(r) == ede && node.Get("/v1/status", &st) == nil && st.Stale == stale
		})
	}

	testenv.Until(t, "the last leader contact is stored", func() bool {
		_, err := os.Stat(c.Nodes[2].DataDir + "/leader-contact")
		return err == nil
	})

	t.Run("by default, an isolated node answers SERVFAIL, also after a restart", func(t *testing.T) {
		c.Nodes[0].Kill()
		c.Nodes[1].Kill()
		waitState(t, c.Nodes[2], dns.RcodeServerFailure, dns.ExtendedErrorCodeInvalidData, true)
		c.Nodes[2].Kill()
		require.NoError(t, c.Nodes[2].Start())
		waitState(t, c.Nodes[2], dns.RcodeServerFailure, dns.ExtendedErrorCodeInvalidData, true)
	})

	t.Run("with stale_answer=ede, it marks its answers as stale", func(t *testing.T) {
		c.Nodes[2].Kill()
		require.NoError(t, c.Nodes[1].Start())
		waitState(t, c.Nodes[1], dns.RcodeSuccess, dns.ExtendedErrorCodeStaleAnswer, true)
	})

	t.Run("with a leader, no node is stale", func(t *testing.T) {
		require.NoError(t, c.Nodes[0].Start())
		waitState(t, c.Nodes[0], dns.RcodeSuccess, 0, false)
		waitState(t, c.Nodes[1], dns.RcodeSuccess, 0, false)
		require.NoError(t, c.Nodes[2].Start())
		waitState(t, c.Nodes[2], dns.RcodeSuccess, 0, false)
	})
}

func extendedErrorCode(r *dns.Msg) uint16 {
	if opt := r.IsEdns0(); opt != nil {
		for _, o := range opt.Option {
			if e, ok := o.(*dns.EDNS0_EDE); ok {
				return e.InfoCode
			}
		}
	}
	return 0
}

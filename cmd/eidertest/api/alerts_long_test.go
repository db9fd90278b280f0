package api_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// waitHeartbeats waits for further calls of /ping. One leader needs a minute for each but the first.
func (r *alertReceiver) waitHeartbeats(t *testing.T, calls int) {
	t.Helper()
	for range calls {
		before := r.count("GET /ping")
		testenv.Until(t, "the leader calls the heartbeat", func() bool { return r.count("GET /ping") > before })
	}
}

func TestLongHealthyClusterSendsNoAlert(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	receiver := startAlertReceiver(t)
	c := StartUpgradingCluster(t)
	RunLines(t, c, "alert add --format text "+receiver.url+"/hook", "alert add --heartbeat "+receiver.url+"/ping")
	receiver.waitHeartbeats(t, 1)

	for _, node := range c.Nodes {
		dir := filepath.Join(c.Dir, "zones"+node.ID)
		require.NoError(t, os.Mkdir(dir, 0o755))
		for i := range 500 {
			const text = "$TTL 60\n@ SOA a.example.net. h 1 3600 900 604800 60\n@ NS a.example.net.\n@ NS b.example.net.\n"
			WriteFile(t, filepath.Join(dir, fmt.Sprintf("z%d-%s.test.zone", i, node.ID)), text)
		}
		Run(t, c, "zone", "load", dir)

		RestartWithBinary(t, c, node, Binary)
		testenv.Until(t, "the upgraded node leads", func() bool {
			_, err := c.Run("cluster", "transfer-leader", node.ID, "-c", c.Config)
			return err == nil
		})
	}
	RunLines(t, c, "cluster wait --all", "cluster upgrade finish")

	// A critical problem would be sent within this time. A warning would need longer, but makes health fail.
	receiver.waitHeartbeats(t, 3)
	testenv.Until(t, "health has no warning", func() bool {
		_, err := c.Run("cluster", "health", "-c", c.Config)
		return err == nil
	})
	got := receiver.count("POST")
	assert.Zero(t, got, "the cluster has sent %d messages, want none; the logs of the nodes have their titles", got)
}

// The node that has reported the problems is a follower when one ends, and needs the complete status of the leader.
func TestLongAlertEndsForZoneThatHealthOnlyCounts(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	receiver := startAlertReceiver(t)
	c := StartOwnKeysCluster(t, 3)
	for i := range 25 {
		Run(t, c, "zone", "create", fmt.Sprintf("z%02d.test", i), "primaries=127.0.0.1@1")
	}
	Run(t, c, "alert", "add", "--format", "text", receiver.url+"/hook")
	receiver.waitText(t, "25 critical problems")

	_, _ = c.Run("cluster", "transfer-leader", "-c", c.Config) // the end is due whichever node leads
	Run(t, c, "zone", "delete", "z24.test", "--force")
	receiver.waitText(t, "1 problem ended", "ENDED zone_expired: z24.test.")
}

// waitText waits for a request with all texts. It allows for an election, which restarts the delay.
func (r *alertReceiver) waitText(t *testing.T, texts ...string) {
	t.Helper()
	hasArrived := func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.ContainsFunc(r.requests, func(request string) bool {
			return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(request, text) })
		})
	}
	if eidertest.Until("a message", hasArrived) != nil {
		testenv.Until(t, fmt.Sprintf("a message with %q", texts), hasArrived)
	}
}

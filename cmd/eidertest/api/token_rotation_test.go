package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A program at each node keeps replacing its own record, while its token is rotated.
func TestWritesContinueThroughRotations(t *testing.T) {
	t.Parallel()
	c, admin := APICluster(t)
	Run(t, c, "zone", "create", "rotation.test")
	first := APIToken(t, c, "program", "rules")
	Run(t, c, "acl", "add", "--zone", "rotation.test", "--token", "program", "--allow", "update", "--own")

	waitStatus := func(secret string, want int) {
		for _, n := range c.Nodes {
			testenv.Until(t, "the access is replicated", func() bool {
				status, _, _ := APIClient{T: t, Node: n, Token: secret}.Do("GET", "/eider/v1/zones/rotation.test.", "")
				return status == want
			})
		}
	}

	waitStatus(first, http.StatusOK)

	var secret atomic.Pointer[string]
	var writes atomic.Int64
	var writers sync.WaitGroup
	secret.Store(&first)

	stop := func() {
		secret.Store(nil)
		writers.Wait()
	}
	defer stop()

	for _, n := range c.Nodes {
		writers.Go(func() {
			for s := secret.Load(); s != nil; s = secret.Load() {
				body := fmt.Sprintf(`{"ops":[{"do":"replace","name":"n%s.rotation.test.","type":"AAAA","ttl":60,"records":["fd00::%x"]}]}`,
					n.ID, uint16(writes.Add(1)))
				client := APIClient{T: t, Node: n, Token: *s}
				status, response, _ := client.DoWithRetry("POST", "/eider/v1/changes", body)
				assert.Equal(t, http.StatusOK, status, "node %s: %s", n.ID, response)
			}
		})
	}

	waitWrites := func() {
		target := writes.Load() + 15
		testenv.Until(t, "further writes", func() bool { return writes.Load() >= target })
	}

	waitWrites()
	for _, n := range c.Nodes[:2] { // at least one is a follower
		status, response, header := APIClient{T: t, Node: n, Token: admin}.DoWithRetry("POST", "/eider/v1/tokens/program/rotate", "{}")
		var rotated struct{ Token string }
		require.NoError(t, json.Unmarshal([]byte(response), &rotated), response)
		require.Equal(t, http.StatusOK, status, response)
		if header.Get("Eider-Warning") != "" { // a node lags
			waitStatus(rotated.Token, http.StatusOK)
		}
		if n == c.Nodes[0] {
			waitWrites() // with the old secret
		}

		secret.Store(&rotated.Token)
		waitWrites()
	}

	// Removing the token ends all its secrets.
	last := *secret.Load()
	stop()
	Run(t, c, "token", "remove", "program")
	waitStatus(first, http.StatusUnauthorized)
	waitStatus(last, http.StatusUnauthorized)
}

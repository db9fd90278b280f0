package protocol_test

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Responses contain a drained address until another address is healthy. If all addresses fail their
// checks, responses contain the last group.
func TestNoHealthyAddressLeft(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, loopbackAllowed)
	web, port := startWebServers(t, 3)
	const one, two, page = "127.0.0.1", "127.0.0.2", "127.0.0.3"
	check := fmt.Sprintf(" check=http:%d/ every=2s", port)
	WantLine(t, c.Nodes[0], "ADD: pool.zone.test. 60 POOL "+one+" "+two+check, "OK")
	WantLine(t, c.Nodes[0], "ADD: page.zone.test. 60 POOL "+one+" "+two+" else "+page+check, "OK")
	waitAnswers := func(name string, want ...string) {
		t.Helper()
		WaitData(t, c.Nodes[0], name, dns.TypeA, want...)
	}
	web[1].stop()
	web[2].stop()
	waitAnswers("pool.zone.test.", one)
	assert.Contains(t, RunEider(t, c, "check", "drain", one), "127.0.0.1 remains in the responses for ")
	waitAnswers("pool.zone.test.", one)
	require.NoError(t, web[1].start())
	waitAnswers("pool.zone.test.", two)
	RunEider(t, c, "check", "undrain", one)
	waitAnswers("pool.zone.test.", one, two)

	web[0].stop()
	web[1].stop()
	waitAnswers("page.zone.test.", page)
	waitAnswers("pool.zone.test.", one, two)
}

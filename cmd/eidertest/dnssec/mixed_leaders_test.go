package dnssec_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The leaders of two releases take turns at the steps of a rollover, and at ending the signing.
func TestLongRolloverWithLeadersOfTwoReleases(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	SkipIfSigned(t, "it signs its own zones")
	c := StartUpgradingCluster(t)
	upgraded := c.Nodes[0]

	run := func(args ...string) { Run(t, c, append(args, "-n", upgraded.ID)...) }
	status := func() signer.Status {
		var list []signer.Status
		require.NoError(t, upgraded.Get("/v1/dnssec?zone=roll.test", &list))
		return list[0]
	}
	publishedKeys := func() int { return len(upgraded.Data("roll.test.", dns.TypeDNSKEY)) }

	// A leader stays until it has changed the zone. A transfer that fails is made up for by the next one.
	turn := 0
	var lastSOA []string
	alternateUntil := func(what string, isDone func() bool) {
		testenv.Until(t, what, func() bool {
			if soa := upgraded.Data("roll.test.", dns.TypeSOA); !slices.Equal(soa, lastSOA) {
				lastSOA = soa
				turn++
				_, _ = c.Run("cluster", "transfer-leader", c.Nodes[turn%2].ID, "-c", c.Config)
			}
			return isDone()
		})
	}

	// The rollover starts before any DS is requested.
	file := WriteFile(t, filepath.Join(t.TempDir(), "zone"), "@ 1 SOA ns h 1 60 60 3600 1\n@ 1 NS ns\nns 1 A 192.0.2.1\n")
	run("zone", "load", "roll.test="+file)
	run("zone", "set", "roll.test", "dnssec=on", "parent=off")
	run("dnssec", "roll", "roll.test", "--algorithm", "ed25519")
	run("zone", "set", "roll.test", "dnssec=on,propagation=1s")
	alternateUntil("the new DS is requested", func() bool { return status().Keys[1].IsDSRequested && status().Waits == "parent" })
	assert.Equal(t, 2, publishedKeys())

	run("dnssec", "ds-seen", "--ttl", "1s", "roll.test", fmt.Sprint(status().Keys[1].Tag))
	alternateUntil("the old key is gone", func() bool { return publishedKeys() == 1 && !status().Keys[0].Signs })
	run("dnssec", "check", "roll.test")

	run("zone", "set", "roll.test", "dnssec=off")
	alternateUntil("the removal is requested", func() bool { return !status().Keys[1].IsDSRequested })
	assert.Equal(t, 1, publishedKeys())

	run("dnssec", "ds-seen", "--ttl", "1s", "roll.test", "none")
	alternateUntil("the zone is unsigned", func() bool { return publishedKeys() == 0 })
}

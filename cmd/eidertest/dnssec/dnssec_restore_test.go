package dnssec_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A signed zone is restored atomically with its keys, so an interrupted restore never leaves it
// unsigned.
func TestRestoredZoneIsSignedAtOnce(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	unsigned := WriteFile(t, filepath.Join(t.TempDir(), "plain"), "$TTL 60\n@ SOA ns h 1 1 1 1 1\n@ NS ns\nns A 192.0.2.1\n")
	load := []string{"zone", "load"}
	for i := range 300 { // these are restored after the signed zone
		load = append(load, fmt.Sprintf("z%d.test=%s", i, unsigned))
	}

	Run(t, c, load...)
	file := filepath.Join(t.TempDir(), "eider.backup")
	Run(t, c, "backup", file)

	other := NewCluster(t, 1, map[string]any{"secret_file": filepath.Join(c.Dir, "secret.key")})
	require.NoError(t, other.StartAll())
	LeaderIndex(t, other)
	done := make(chan error, 1)

	go func() {
		out, err := other.Run("restore", file, "-c", other.Config)
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		done <- err
	}()

	type setting struct {
		Key string `json:"key"`
		Set bool   `json:"set"`
	}
	var first struct {
		Settings []setting `json:"settings"`
	}
	testenv.Until(t, "the zone exists", func() bool { return other.Nodes[0].Get("/v1/zone?zone=example.org", &first) == nil })
	assert.Contains(t, first.Settings, setting{Key: "dnssec", Set: true}, "the zone first appeared unsigned")

	require.NoError(t, <-done)
	VerifyZone(t, other, "restored")

	// Without the secret that encrypts the keys, nothing is restored. --without-keys restores the
	// zone with its existing signatures.
	withoutSecret := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, withoutSecret.StartAll())
	LeaderIndex(t, withoutSecret)
	Run(t, withoutSecret, "key", "init-secret")

	out, err := withoutSecret.Run("restore", "--zone", "example.org", file, "-c", withoutSecret.Config)
	assert.Error(t, err, out)
	assert.Contains(t, out, "copy the secret_file")
	assert.Contains(t, out, "--without-keys")
	assert.NotContains(t, out, "`secret_file`", "the error also contains the advice of the leader")
	assert.NotContains(t, Run(t, withoutSecret, "zone", "list"), "example.org", "the failed restore created zones")

	var old []string
	for i, block := range append(ManualBlocks(t, "without secret:"), ManualBlocks(t, "lost keys:")...) {
		out := ""
		for line := range strings.Lines(strings.Replace(block, "eider.backup", file, 1)) {
			out = Run(t, withoutSecret, strings.Fields(line)[1:]...)
		}
		if i == 0 {
			assert.Contains(t, out, "which are not renewed", "the output does not mention the remaining steps")
		}
		VerifyZone(t, withoutSecret, fmt.Sprintf("without the secret, after step %d", i+1))
		keys := withoutSecret.Nodes[0].Data("example.org.", dns.TypeDNSKEY)
		assert.NotEmpty(t, keys, "after step %d", i+1)
		if i == 1 {
			assert.NotEqual(t, old, keys)
		}

		old = keys
	}
}

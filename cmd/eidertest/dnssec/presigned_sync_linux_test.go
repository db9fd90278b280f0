package dnssec_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestSyncWarnsOfLostKeysBeforeConfirmation(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs its zone")
	c := StartCluster(t, 1, nil)
	const zone = "signed.test"
	signed := WriteFile(t, filepath.Join(t.TempDir(), "signed"), newExternalSigner(zone+".").sign(10).text())
	unsigned := WriteFile(t, filepath.Join(t.TempDir(), "unsigned"), "$TTL 1\n@ SOA ns host 1 1 1 86400 1\n@ NS ns\nns A 127.0.0.1\n")
	Run(t, c, "zone", "load", zone+"="+signed)
	Run(t, c, "zone", "set", zone, "dnssec-validation=log")
	for _, answer := range []string{"n", "y"} {
		ptmx, terminal := OpenTerminal(t)
		_, err := ptmx.WriteString(answer + "\n")
		require.NoError(t, err)
		cmd := exec.CommandContext(t.Context(), c.Bin, "zone", "sync", "--socket", c.Nodes[0].Socket, zone+"="+unsigned)
		cmd.Stdin = terminal
		out, err := cmd.CombinedOutput()
		terminal.Close()
		before, _, asked := strings.Cut(string(out), "Apply this plan?")
		require.True(t, asked, "answer %s", answer)
		assert.Contains(t, before, "has no DNSKEY records now", "answer %s", answer)
		applied := !strings.Contains(Run(t, c, "zone", "dump", zone), "DNSKEY")
		want := answer == "y"
		assert.Equal(t, want, applied, "answer %s", answer)
		assert.Equal(t, want, err == nil, "answer %s", answer)
	}
}

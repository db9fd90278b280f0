package protocol_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The commands of docs/secondaries.md add NSD to the name servers of a zone. It returns the same
// responses as the nodes and keeps serving when they are down.
func TestManualPublicSecondary(t *testing.T) {
	t.Parallel()
	c, nsd := startWithNSDSecondary(t)
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+strings.Replace(nsd.query, ":", "@", 1)+"%"+xfrKey)

	dir := t.TempDir()
	require.NoError(t, os.Symlink(timelimit.Command(Binary), filepath.Join(dir, "eider")))
	lines := strings.NewReplacer("example.com", "zone.test", "@192.0.2.1", "@"+c.Nodes[0].Query, "@198.51.100.7",
		"@"+nsd.query).Replace(ManualBlock(t, "front:"))
	change, compare, _ := strings.Cut(lines, "eider compare")
	env := []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket}
	out, err := RunProgram(t, env, "", "sh", "-eu", "-c", change)
	require.NoError(t, err, "the commands of the manual failed: %v\n%s", err, out)
	testenv.Until(t, "NSD has the changes", func() bool { return serialOf(nsd.query) == serialOf(c.Nodes[0].Query) })
	out, err = RunProgram(t, env, "", "sh", "-eu", "-c", "eider compare"+compare)
	require.NoError(t, err, out)
	assert.Contains(t, out, ", 0 differences")
	c.StopAll()
	r, _, err := (&dns.Client{Timeout: 5 * time.Second}).Exchange(new(dns.Msg).SetQuestion("ns4.zone.test.", dns.TypeA), nsd.query)
	require.NoError(t, err)
	assert.Len(t, r.Answer, 1)
}

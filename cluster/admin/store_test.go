package admin

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

var _ store.Reader = (*store.View)(nil)

// Loading the dump of a zone into another store results in the same dump.
func TestLoadDumpLoad(t *testing.T) {
	source := zonetest.NewProposer(t)
	target := zonetest.NewProposer(t)
	var text strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&text, "n%d 60 A 10.0.%d.%d\n", i, i>>8, i&255)
	}
	loadZone(t, source, "big.test", smallZone+text.String())

	dumpOf := func(p *zonetest.Proposer) string {
		t.Helper()
		s, err := New(Options{Proposer: p, Reader: func() store.Reader { return p.View() }})
		require.NoError(t, err)
		defer s.Close()

		path := socketPath(t)
		_, err = s.Listen(path)
		require.NoError(t, err)
		c := client.New(path)
		defer c.Close()

		var out bytes.Buffer
		_, err = c.Dump(t.Context(), record.MustName("big.test"), &out)
		require.NoError(t, err)
		return out.String()
	}

	first := dumpOf(source)
	loadZone(t, target, "big.test", first)

	assert.Equal(t, first, dumpOf(target))
}

// newStoreServer returns a Server on a new store with the zone example.org.
func newStoreServer(t testing.TB, change ...func(*Options)) (*Server, *zonetest.Proposer) {
	t.Helper()
	d := zonetest.NewProposer(t)
	apex := record.MustName("example.org")
	data, err := zoneconfig.DefaultZoneData(apex)
	require.NoError(t, err)
	_, err = d.Propose(t.Context(), []record.Change{{Ops: []record.Op{{Kind: record.OpZoneCreate, Name: apex, TTL: 3600, Data: data}}}})
	require.NoError(t, err)
	o := Options{Proposer: d, Reader: func() store.Reader { return d.View() }}
	for _, c := range change {
		c(&o)
	}
	s, err := New(o)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, s.Close())
	})
	return s, d
}

// sendLines returns the response lines to input.
func sendLines(t testing.TB, s *Server, input string) []string {
	t.Helper()
	var out bytes.Buffer
	require.NoError(t, s.ServeLines(t.Context(), strings.NewReader(input), &out))
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
}

// loadZone loads the text of a zone file.
func loadZone(t testing.TB, p operator.Proposer, apex, text string) {
	t.Helper()
	src := zoneload.TextSource(apex, record.MustName(apex), strings.NewReader(text))
	l := zoneload.Loader{Proposer: p, Strict: true}
	require.NoError(t, l.Load(t.Context(), []zoneload.Source{src}, func(zoneload.Loaded) {}))
}

const smallZone = `$TTL 300
@ SOA ns1 hostmaster 7 3600 900 1209600 300
@ NS ns1
ns1 A 192.0.2.1
www A 192.0.2.2
www A 192.0.2.3
`

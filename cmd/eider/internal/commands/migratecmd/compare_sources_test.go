package migratecmd

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
)

func TestTransferUsesTheSourceOfTheQueries(t *testing.T) {
	from := netip.MustParseAddr("10.0.0.5")

	got, err := transferClient(compare.Options{Old: "192.0.2.1:53", From: from})

	require.NoError(t, err)
	want := &secondary.Client{Primary: secondary.Primary{Addr: netip.MustParseAddrPort("192.0.2.1:53")}}
	want.SetSource(from)
	assert.Equal(t, want, got)
}

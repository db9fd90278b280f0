package migratecmd

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/compare"
	"github.com/eider-dns/eider/nameserver/secondary"
)

func TestEndOfTheDurationIsNoError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endless := func(ctx context.Context, _ func(compare.Question) error) error {
			<-ctx.Done()
			return ctx.Err()
		}

		assert.NoError(t, limitDuration(endless, time.Hour)(t.Context(), nil))
	})
}

func TestTransferUsesTheSourceOfTheQueries(t *testing.T) {
	from := netip.MustParseAddr("10.0.0.5")

	got, err := transferClient(compare.Options{Old: "192.0.2.1:53", From: from})

	require.NoError(t, err)
	want := &secondary.Client{Primary: secondary.Primary{Addr: netip.MustParseAddrPort("192.0.2.1:53")}}
	want.SetSource(from)
	assert.Equal(t, want, got)
}

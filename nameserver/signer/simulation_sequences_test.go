package signer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signer"
)

// Random actions rarely form these sequences, since a single confirmation makes them harmless.
func TestUnconfirmedDSDoesNotMakeZoneBogus(t *testing.T) {
	const seedWithRemoteParent = 2718
	registry := startRegistry(t)

	for _, tt := range []struct {
		name string
		do   func(*simulation)
	}{
		{name: "published early, and rolled at once", do: func(w *simulation) {
			w.publishEarly()
			w.roll(signer.RolloverRequest{KSK: true})
		}},
		{name: "removed just before the first poll", do: func(w *simulation) {
			w.wait(20 * time.Second)
			w.followCDS()
			w.publishDS(nil)
			w.setPolicy("off")
			w.togglePolling()
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimulation(t, seedWithRemoteParent, registry)
				require.Equal(t, remoteParent, w.parent)
				w.locked(func() { w.dsTTL = 60 })
				w.setPolicy("on")
				w.wait(time.Second)

				tt.do(w)

				w.wait(time.Minute)
			})
		})
	}
}

package signer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
)

// Random actions rarely form these sequences, since a single confirmation makes them harmless.
func TestUnconfirmedDSDoesNotMakeZoneBogus(t *testing.T) {
	const seedWithRemoteParent = 2718
	registry := startRegistry(t)

	for _, tt := range []struct {
		name string
		do   func(*simulation)
	}{
		{name: "published early, and rolled at once", do: func(s *simulation) {
			s.publishEarly()
			s.roll(signer.RolloverRequest{KSK: true})
		}},
		{name: "removed just before the first poll", do: func(s *simulation) {
			s.wait(20 * time.Second)
			s.followCDS()
			s.publishDS(nil)
			s.setPolicy("off")
			s.togglePolling()
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulation(t, seedWithRemoteParent, registry)
				require.Equal(t, remoteParent, s.parent)
				s.locked(func() { s.dsTTL = 60 })
				s.setPolicy("on")
				s.wait(time.Second)

				tt.do(s)

				s.wait(time.Minute)
			})
		})
	}
}

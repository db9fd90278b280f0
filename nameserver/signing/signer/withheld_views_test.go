package signer_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A lease ends even if a view has the same name and type. The view keeps its record, and serves it
// whenever the chain allows that.
func TestLeaseEndsDespiteViewRecord(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"on", "on,nsec3"} {
		t.Run(policy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := openAt(t, record.Level8, true, 60, func(*signer.Options) {})
				z := &replacedZone{node: n, policy: policy, rand: rand.New(rand.NewPCG(1, 1))}
				setLevel := func(level uint16) {
					z.mu.Lock()
					defer z.mu.Unlock()
					z.level = level
				}

				address := z.line("pc A 192.0.2.1")
				inView := z.line("pc@office A 10.0.0.1")
				lease := record.Writer{Lease: 60}.Op()
				expire := record.Expire(apex, address.Name, record.TypeA, time.Now().Add(time.Hour))
				remove := record.RemoveRRsetOp("", address.Name, record.TypeA)

				isServed := func() (served bool) {
					view := z.store.View()
					defer view.Close()
					zone, _ := view.FindZone(apex)
					validator.InViews(view.Content(zone.ID), address.Name.Key(), func(string, record.Type, record.Set) { served = true })
					return served
				}

				accepted := func(what string, ops ...record.Op) {
					t.Helper()
					require.Equal(t, record.OK, z.tryChange(ops...).Status, what)
					z.verify(what)
				}
				refused := func(what string, ops ...record.Op) {
					t.Helper()
					require.Equal(t, record.Refused, z.tryChange(ops...).Status, what)
					z.verify(what)
				}

				z.do(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
				z.do(address, lease)
				z.do(inView, z.policyOp(policy))
				refused("the lease ends at level 8", expire)
				assert.True(t, isServed())

				setLevel(record.Level9)
				z.do(add("www", 1)) // previews have the level of the previous entry
				accepted("the lease ends", expire)
				assert.False(t, isServed())
				backup := z.store.View()
				defer backup.Close()

				accepted("another type", z.line("pc TXT x"))
				assert.False(t, isServed())
				refused("a new type in the view", z.line("pc@office AAAA ::1"))
				assert.False(t, isServed())

				z.do(deleteZone)
				accepted("an undelete", record.UndeleteZoneOp(apex, 0))
				assert.False(t, isServed())

				accepted("a new lease", address, lease)
				assert.True(t, isServed())
				accepted("its release", remove)
				assert.False(t, isServed())

				accepted("a permanent record", address)
				assert.True(t, isServed())
				refused("its removal", remove)
				assert.True(t, isServed())

				z.loadBackup(backup)
				z.verify("a restore")
				z.restoreWithKeys(backup)
				accepted("a change after a restore with keys", z.line("pc TXT x"))
				assert.False(t, isServed())

				z.do(z.policyOp("off,force"))
				testenv.Until(z.t, "the unsigned zone serves the view", func() bool {
					_, err := z.signer.Status(apex)
					return errors.Is(err, signer.ErrNotSigned) && isServed()
				})
			})
		})
	}
}

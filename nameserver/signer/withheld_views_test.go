package signer_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// A lease ends even if a view has the same name and type. The view keeps its record, and serves it
// whenever the chain allows that.
func TestLeaseEndsDespiteViewRecord(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"on", "on,nsec3"} {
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
			expire := record.Expire(apex, address.Owner, record.TypeA, time.Now().Add(time.Hour))
			remove := record.Op{Kind: record.OpRemoveRRset, Owner: address.Owner, Type: record.TypeA}
			isServed := func() (served bool) {
				view := z.store.View()
				defer view.Close()
				zone, _ := view.FindZone(apex)
				validator.InViews(view.Content(zone.ID), address.Owner.Key(), func(string, record.Type, record.Set) { served = true })
				return served
			}
			step := func(what string, status record.Status, served bool, ops ...record.Op) {
				t.Helper()
				if res := z.tryChange(ops...); res.Status != status || isServed() != served {
					t.Fatalf("%s, %s: %+v; the view is served: %t", policy, what, res, isServed())
				}
				z.verify(what)
			}
			z.do(record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
			z.do(address, lease)
			z.do(inView, z.policyOp(policy))
			step("the lease ends at level 8", record.Refused, true, expire)
			setLevel(record.Level9)
			z.do(add("www", 1)) // previews have the level of the previous entry
			step("the lease ends", record.OK, false, expire)
			backup := z.store.View()
			defer backup.Close()
			step("another type", record.OK, false, z.line("pc TXT x"))
			step("a new type in the view", record.Refused, false, z.line("pc@office AAAA ::1"))
			z.do(deleteZone)
			step("an undelete", record.OK, false, record.Op{Kind: record.OpZoneUndelete, Owner: apex})
			step("a new lease", record.OK, true, address, lease)
			step("its release", record.OK, false, remove)
			step("a permanent record", record.OK, true, address)
			step("its removal", record.Refused, true, remove)
			z.loadBackup(backup)
			z.verify("a restore")
			z.restoreWithKeys(backup)
			step("a change after a restore with keys", record.OK, false, z.line("pc TXT x"))
			z.do(z.policyOp("off,force"))
			z.waitFor("the unsigned zone serves the view", func() bool {
				_, err := z.signer.Status(apex)
				return errors.Is(err, signer.ErrNotSigned) && isServed()
			})
		})
	}
}

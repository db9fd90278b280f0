package signer_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// Only keys that resolvers may have cached limit the number of rollovers in a row.
func TestManyRolloversInARow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		n.do(n.policyOp("on,ksk+zsk,propagation=1s"))
		roll := func() error {
			time.Sleep(3 * time.Second)
			n.verify("before a rollover")
			return n.signer.Roll(t.Context(), apex, signer.RolloverRequest{ZSK: true})
		}
		for i := range rollover.MaxKeys - 2 {
			if err := roll(); err != nil {
				t.Fatalf("rollover %d: %v", i+1, err)
			}
		}
		if err := roll(); err == nil || !strings.Contains(err.Error(), rollover.ErrFull.Error()) {
			t.Fatalf("while all keys are cached: %v", err)
		}
		view := n.store.View()
		defer view.Close()
		state := view.ZoneSetting(apex, record.ZoneSigning)
		err := codec.Check(codec.AppendZoneSettingKey(nil, apex.Key(), record.ZoneSigning), state)
		if err != nil || len(state) <= record.MaxSetting {
			t.Fatalf("a state of %d bytes: %v", len(state), err)
		}
		time.Sleep(time.Minute)
		if err := roll(); err != nil {
			t.Fatalf("after the keys have expired from caches: %v", err)
		}

		time.Sleep(5 * time.Minute)
		if used := countUsedKeys(n.store.View()); used != 2 {
			t.Errorf("%d keys count as used after the rollovers, want the KSK and the last ZSK", used)
		}
	})
}

// countUsedKeys returns the number of encrypted keys that are not only kept after a rollover. It closes view.
func countUsedKeys(view *store.View) (used int) {
	defer view.Close()
	signer.EachSealed(view, func(v slots.Sealed) bool {
		if !v.IsUnused() {
			used++
		}
		return true
	})
	return used
}

package signer_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/testenv"
)

// rollUntilParent starts a rollover, and waits until only the new DS is missing.
func (n *node) rollUntilParent() {
	n.t.Helper()
	testenv.Until(n.t, "the first request", func() bool { return requestedTag(n.status()) != 0 })
	old := requestedTag(n.status())
	if err := n.signer.Roll(n.t.Context(), apex, signer.RolloverRequest{KSK: true, ZSK: true}); err != nil {
		n.t.Fatal(err)
	}
	testenv.Until(n.t, "the next request", func() bool { st := n.status(); return requestedTag(st) != old && st.Waits == "parent" })
}

func TestRolloverEndsWithoutDSOnlyAfterAConfirmationAndItsTTL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = 10 * time.Minute
		n := open(t, true, 1)
		n.do(n.policyOp("on,propagation=1s"))

		report := func(tags ...uint16) {
			if err := n.signer.SawDS(t.Context(), apex, tags, ttl); err != nil {
				t.Fatal(err)
			}
		}
		expect := func(rule string, after time.Duration, want int) {
			time.Sleep(after)
			if keys := slices.DeleteFunc(n.status().Keys, func(k signer.Key) bool { return !k.IsPublished }); len(keys) != want {
				t.Fatalf("%s: %d keys are published, want %d", rule, len(keys), want)
			}
		}

		report()
		n.rollUntilParent()
		expect("a confirmation before the rollover", 2*ttl, 2)

		report()
		expect("within the TTL", ttl-time.Second, 2)
		report(n.status().Keys[0].Tag)
		expect("the old DS has appeared", 2*ttl, 2)

		report()
		verified := fmt.Sprintf(`{"checked":%q,"ds":"matches","key_tag":%d}`, time.Now().Format(time.RFC3339), n.status().Keys[0].Tag)
		n.do(record.SetZoneSettingOp(apex, record.ZoneDelegation, []byte(verified)))
		expect("a verification has found the old DS", 2*ttl, 2)

		report()
		expect("after the TTL", 2*ttl, 1)
		n.verify("with the new key")

		n.rollUntilParent()
		expect("the next rollover", 2*ttl, 2)
	})
}

func TestDSOfStolenKeyIsWithheldUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var stolen []byte
		isStolen := func(s settinglist.Sealed) bool { return stolen != nil && bytes.HasSuffix(s.AdditionalData, stolen) }
		n := openWith(t, true, 1, func(o *signer.Options) {
			o.StolenIn = func(*store.View) func(settinglist.Sealed) bool { return isStolen }
		})
		n.do(n.policyOp("on,propagation=1s"))
		testenv.Until(n.t, "a request", func() bool { return n.status().Waits == "parent" })

		stolen = n.status().Keys[0].DNSKEY
		st := n.status()
		asksForDS := slices.ContainsFunc(st.Steps(time.Now()), func(step signer.Step) bool { return step.What == signer.StepDS })
		if st.Withheld != signer.WithheldStolen || asksForDS {
			t.Errorf("withheld: %q; steps: %v", st.Withheld, st.Steps(time.Now()))
		}

		n.rollUntilParent()
		if got := n.status().Withheld; got != "" {
			t.Errorf("the new key is withheld: %s", got)
		}
	})
}

func TestDSIsWithheldOnlyFromServersSeenWithoutTheKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on"))
		for seen, want := range map[string]string{
			`{"is_wrong":true}`:                     "",
			`{"leads":"unknown"}`:                   "",
			`{"leads":"others","keys":"unknown"}`:   "",
			`{"leads":"elsewhere","keys":"served"}`: "",
			`{"leads":"others","keys":"missing"}`:   signer.WithheldElsewhere,
			`{"leads":"elsewhere"}`:                 signer.WithheldElsewhere,
		} {
			n.do(record.SetZoneSettingOp(apex, record.ZoneDelegation, []byte(seen)))
			if got := n.status().Withheld; got != want {
				t.Errorf("%s: withheld: %q, want %q", seen, got, want)
			}
		}
	})
}

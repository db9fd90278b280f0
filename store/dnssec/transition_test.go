package dnssec_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

const day = int64(24 * 60 * 60 * 1e9)

// signInSteps signs the due RRsets a few at a time, like the leader, and validates the zone after
// each step. It returns their number.
func signInSteps(t *testing.T, z *dnssec.Zone, c content, now int64) (signed int) {
	t.Helper()
	var pass dnssec.Pass
	for {
		due, done := pass.Step(z, c, now, 4)
		if len(due) > 0 {
			signed += len(due)
			ops, err := z.SignDue(c, nil, due, now, 1000)
			if err != nil {
				t.Fatal(err)
			}
			checked := validator.Zone{Content: c, Apex: apex, Now: now}
			if problems := checked.Check(&validator.Signing{Ops: ops, Most: 1000}); len(problems) > 0 {
				t.Fatalf("before a step: %v\n%s", problems, outline(c))
			}
			c.apply(t, ops)
			if _, problems := validator.Verify(c, apex, now, 3); len(problems) > 0 {
				t.Fatalf("after a step: %s\n%s", strings.Join(problems, "\n"), outline(c))
			}
		}
		if done {
			return signed
		}
	}
}

func signedZone(t *testing.T, z *dnssec.Zone, now int64) content {
	t.Helper()
	c := largeZone(t, 1)
	signAllDue(t, z, c, now)
	return c
}

// RFC 5155 section 10.4: a new chain is complete before it replaces the old one.
func TestChainTransitionStaysValid(t *testing.T) {
	z := testZone(t)
	chains := dnssec.Chains{Shown: dnssec.NSEC3, Param: []byte{1, 0, 0, 3, 2, 0xab, 0xcd}} // imported
	chains.Use(z)
	c := signedZone(t, z, testTime)
	wanted := []dnssec.Denial{dnssec.NSEC3, dnssec.OptOut, dnssec.NSEC3, dnssec.NSEC}
	for _, want := range wanted {
		for complete, n := false, 0; ; n++ {
			if n > 10 {
				t.Fatalf("no progress toward denial %d: %+v", want, chains)
			}
			next, step := chains.Next(want, complete)
			if !step && complete {
				break
			}
			chains = next
			chains.Use(z)
			signInSteps(t, z, c, testTime)
			complete = true
		}
		if chains.Shown != want || chains.Coming != nil || chains.Param != nil {
			t.Errorf("want denial %d, got %+v", want, chains)
		}
		fromScratch := unsignedCopy(t, z, c)
		signAllDue(t, z, fromScratch, testTime)
		if !equal(c, fromScratch) {
			t.Errorf("records of the old chain remain:\n%s", outline(c))
		}
	}
}

func TestChainsNext(t *testing.T) {
	nsec := dnssec.NSEC
	nsec3 := dnssec.NSEC3
	optOut := dnssec.OptOut
	for _, tt := range []struct {
		rule     string
		from     dnssec.Chains
		want     dnssec.Denial
		complete bool
		to       dnssec.Chains
	}{
		{"nothing to do", dnssec.Chains{}, nsec, true, dnssec.Chains{}},
		{"the new chain is started", dnssec.Chains{}, nsec3, true, dnssec.Chains{Coming: &nsec3}},
		{"not while records of an old chain may remain", dnssec.Chains{}, nsec3, false, dnssec.Chains{}},
		{"an incomplete chain is not activated", dnssec.Chains{Coming: &nsec3}, nsec3, false, dnssec.Chains{Coming: &nsec3}},
		{"a complete chain is activated", dnssec.Chains{Coming: &nsec3}, nsec3, true, dnssec.Chains{Shown: nsec3}},
		{"the transition is canceled", dnssec.Chains{Coming: &nsec3}, nsec, false, dnssec.Chains{}},
		{"NSEC3 to opt-out uses NSEC in between", dnssec.Chains{Shown: nsec3}, optOut, true, dnssec.Chains{Shown: nsec3, Coming: &nsec}},
	} {
		found, step := tt.from.Next(tt.want, tt.complete)
		if !reflect.DeepEqual(found, tt.to) || step == reflect.DeepEqual(tt.from, tt.to) {
			t.Errorf("%s: Next = %+v, %v; want %+v, and a step only if that differs", tt.rule, found, step, tt.to)
		}
	}
}

// RFC 6781 section 4.1.1.1: with both keys published, the zone is re-signed in steps.
func TestKeyTransitionStaysValid(t *testing.T) {
	z := testZone(t)
	c := signedZone(t, z, testTime)
	old := z.Keys[0]
	newKey := testKey(t, "young")
	old.Signs, newKey.Signs = dnssec.SignsKeys, dnssec.SignsZone
	z.Keys = []dnssec.Key{old, newKey}
	z.Published = [][]byte{old.DNSKEY, newKey.DNSKEY}
	signInSteps(t, z, c, testTime)
	for set := range c.sets {
		for _, sig := range set.Sigs {
			tag := uint16(sig[16])<<8 | uint16(sig[17])
			ofKeys := set.Type == record.TypeDNSKEY || set.Type == record.TypeCDS || set.Type == record.TypeCDNSKEY
			if ofKeys != (tag == old.Tag()) {
				t.Errorf("%s %s is signed by key %d", set.Owner, set.Type, tag)
			}
		}
	}
}

// With daily renewal, all signatures have at least 15 days left, and the work is spread evenly even
// though the zone was signed at once.
func TestRenewalsAreSpreadEvenly(t *testing.T) {
	z := testZone(t)
	c := signedZone(t, z, testTime)
	all := 0
	for set := range c.sets {
		all += len(set.Sigs)
	}
	busiestDay := 0
	for now := testTime + day; now < testTime+60*day; now += day {
		busiestDay = max(busiestDay, signAllDue(t, z, c, now))
		for set := range c.sets {
			for _, sig := range set.Sigs {
				left := int64(uint32(sig[8])<<24|uint32(sig[9])<<16|uint32(sig[10])<<8|uint32(sig[11])) - now/1e9
				if left < 15*24*3600 || left > 31*24*3600 {
					t.Fatalf("%s %s has a signature with %d hours left", set.Owner, set.Type, left/3600)
				}
			}
		}
	}
	if busiestDay > all/5 {
		t.Errorf("%d of %d signatures were due on one day, want about %d", busiestDay, all, all/15)
	}
}

package dnssec_test

import (
	"encoding/binary"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
			require.NoError(t, err)
			checked := validator.Zone{Content: c, Apex: apex, Now: now}
			require.Empty(t, checked.Check(&validator.Signing{Ops: ops, Most: 1000}), "before the step to %d RRsets", signed)

			c.apply(t, ops)
			_, problems := validator.Verify(c, apex, now, 3)
			require.Empty(t, problems, "after the step to %d RRsets", signed)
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
			require.LessOrEqual(t, n, 10, "the transition does not end")
			next, changed := chains.Next(want, complete)
			if !changed && complete {
				break
			}
			chains = next
			chains.Use(z)
			signInSteps(t, z, c, testTime)
			complete = true
		}

		assert.Equal(t, want, chains.Shown)
		assert.Nil(t, chains.Coming)
		assert.Nil(t, chains.Param)

		fromScratch := unsignedCopy(t, z, c)
		signAllDue(t, z, fromScratch, testTime)
		assert.True(t, equal(c, fromScratch), "records of the old chain remain")
	}
}

func TestChainsNext(t *testing.T) {
	nsec := dnssec.NSEC
	nsec3 := dnssec.NSEC3
	optOut := dnssec.OptOut
	tests := []struct {
		rule     string
		from     dnssec.Chains
		want     dnssec.Denial
		complete bool
		to       dnssec.Chains
	}{
		{rule: "nothing to do", from: dnssec.Chains{}, want: nsec, complete: true, to: dnssec.Chains{}},
		{rule: "the new chain is started", from: dnssec.Chains{}, want: nsec3, complete: true, to: dnssec.Chains{Coming: &nsec3}},
		{rule: "not while records of an old chain may remain", from: dnssec.Chains{}, want: nsec3, to: dnssec.Chains{}},
		{rule: "an incomplete chain is not activated", from: dnssec.Chains{Coming: &nsec3}, want: nsec3, to: dnssec.Chains{Coming: &nsec3}},
		{
			rule:     "a complete chain is activated",
			from:     dnssec.Chains{Coming: &nsec3},
			want:     nsec3,
			complete: true,
			to:       dnssec.Chains{Shown: nsec3},
		},
		{rule: "the transition is canceled", from: dnssec.Chains{Coming: &nsec3}, want: nsec, to: dnssec.Chains{}},
		{
			rule:     "NSEC3 to opt-out uses NSEC in between",
			from:     dnssec.Chains{Shown: nsec3},
			want:     optOut,
			complete: true,
			to:       dnssec.Chains{Shown: nsec3, Coming: &nsec},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			next, changed := tt.from.Next(tt.want, tt.complete)

			assert.Equal(t, tt.to, next)
			assert.Equal(t, !reflect.DeepEqual(tt.from, tt.to), changed)
		})
	}
}

// RFC 6781 section 4.1.1.1: with both keys published, the zone is re-signed in steps.
func TestKeyTransitionStaysValid(t *testing.T) {
	z := testZone(t)
	c := signedZone(t, z, testTime)

	old := z.Keys[0]
	newKey := testKey(t, "young")
	old.Signs = dnssec.SignsKeys
	newKey.Signs = dnssec.SignsZone
	z.Keys = []dnssec.Key{old, newKey}
	z.Published = [][]byte{old.DNSKEY, newKey.DNSKEY}
	signInSteps(t, z, c, testTime)

	for set := range c.sets {
		isKeyRRset := set.Type == record.TypeDNSKEY || set.Type == record.TypeCDS || set.Type == record.TypeCDNSKEY
		wantTag := newKey.Tag()
		if isKeyRRset {
			wantTag = old.Tag()
		}

		for _, sig := range set.Sigs {
			assert.Equal(t, wantTag, binary.BigEndian.Uint16(sig[16:]), "%s %s", set.Name, set.Type)
		}
	}
}

// With daily renewal, all signatures have at least 15 days left, and the work is spread evenly even
// though the zone was signed at once.
func TestRenewalsAreSpreadEvenly(t *testing.T) {
	z := testZone(t)
	c := signedZone(t, z, testTime)
	signatures := 0
	for set := range c.sets {
		signatures += len(set.Sigs)
	}

	busiestDay := 0
	for now := testTime + day; now < testTime+60*day; now += day {
		busiestDay = max(busiestDay, signAllDue(t, z, c, now))
		for set := range c.sets {
			for _, sig := range set.Sigs {
				expiration := int64(binary.BigEndian.Uint32(sig[8:])) * 1e9
				require.GreaterOrEqual(t, expiration-now, 15*day, "%s %s", set.Name, set.Type)
				require.LessOrEqual(t, expiration-now, 31*day, "%s %s", set.Name, set.Type)
			}
		}
	}

	assert.LessOrEqual(t, busiestDay, signatures/5)
}

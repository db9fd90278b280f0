package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestSmallClusterIsExaminedByItsFirstStatus(t *testing.T) {
	s := newFindingSite(t)
	if got := s.health(); got != "" {
		t.Errorf("before the first scan, health is %q; want no problem", got)
	}

	s.Must(storetest.Add(t, signedAddress(13, -time.Hour)...)...)
	if got := s.health(); !strings.HasPrefix(got, "signatures_expiring") || strings.Contains(got, "zones_not_examined") {
		t.Errorf("before the first scan, health is %q; want only the expired signatures", got)
	}
}

func TestLargeClusterHasNoticeUntilExaminedInEachTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFindingSite(t)
		s.LoadText(fmt.Sprintf("$ORIGIN a.test.\n$TTL 60\n@ SOA ns. h. 1 60 60 600 60\n@ NS ns.\n$GENERATE 1-%d h$ TXT x\n",
			maxImmediateRRsets))
		s.Must(storetest.Add(t, signedAddress(13, -time.Hour)...)...)

		for term := range 2 {
			if got := s.health(); !strings.HasPrefix(got, "zones_not_examined") {
				t.Errorf("at the start of term %d, health is %q; want the notice", term, got)
			}

			ctx, stepDown := context.WithCancel(t.Context())
			go s.collector.incompatible.run(ctx, s.collector.Reader)
			synctest.Wait()
			if got := s.health(); !strings.HasPrefix(got, "signatures_expiring") {
				t.Errorf("after the scan of term %d, health is %q; want the expired signatures and no notice", term, got)
			}

			stepDown()
			synctest.Wait()
		}

		s.collector.incompatible.scan(s.View(), func() bool { return true })
		if got := s.health(); !strings.HasPrefix(got, "zones_not_examined") {
			t.Errorf("after the first zone, health is %q; want the notice", got)
		}

		follower := NodeStatus{Role: "follower"}
		s.collector.Fill(&follower)
		if follower.Findings.IsIncomplete {
			t.Error("a follower reports an incomplete examination; want that only of the leader")
		}
	})
}

func TestHealthFollowsBothSidesOfACut(t *testing.T) {
	apex := record.MustName("z.test.")
	inParent := func(ops []record.Op) []record.Op {
		ops[0].Zone = apex
		return ops
	}
	create := func(name string) []record.Op {
		soa := storetest.Add(t, "test. 60 SOA ns. h. 1 1 1 1 1")[0].Data[0]
		return []record.Op{{Kind: record.OpZoneCreate, Name: record.MustName(name), Data: [][]byte{soa, []byte(record.Root)}}}
	}
	const delegation = "us.z.test. 60 NS ns.example.net."

	s := newFindingSite(t)
	s.scan()
	for _, step := range []struct {
		change string
		ops    []record.Op
		bogus  []string
	}{
		{"a child of an unsigned zone", create("us.z.test."), nil},
		{
			"the parent is signed",
			[]record.Op{{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneDNSSEC, Data: [][]byte{[]byte("{}")}}},
			[]string{"us.z.test."},
		},
		{"the delegation is added", inParent(storetest.Add(t, delegation)), nil},
		{"a grandchild", create("a.us.z.test."), nil},
		{"the delegation is removed", inParent(storetest.Remove(t, delegation)), []string{"us.z.test."}},
		{
			"the zone in between is deleted",
			[]record.Op{{Kind: record.OpZoneDelete, Name: record.MustName("us.z.test.")}},
			[]string{"a.us.z.test."},
		},
		{"another child", create("ca.z.test."), []string{"a.us.z.test.", "ca.z.test."}},
	} {
		s.Must(step.ops...)
		s.scan()

		var bogus []string
		for line := range strings.Lines(s.health()) {
			if rest, ok := strings.CutPrefix(line, "child_zone_bogus: validating resolvers reject the zone "); ok {
				zone, _, _ := strings.Cut(rest, ",")
				bogus = append(bogus, zone)
			}
		}
		if !slices.Equal(bogus, step.bogus) {
			t.Errorf("%s: health reports %q, want %q", step.change, bogus, step.bogus)
		}
	}
}

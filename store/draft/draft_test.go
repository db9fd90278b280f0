package draft_test

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

var apex = record.MustName("zone.test")

const head = "zone.test. 300 SOA ns.zone.test. h.zone.test. %d 3600 600 86400 60\nzone.test. 300 NS ns.zone.test.\n"

func content(t *testing.T, text string) *draft.Content {
	t.Helper()
	c := draft.New(apex, draft.Bounds{})
	_, err := zonefile.Read(strings.NewReader(text), zonefile.Options{Origin: apex, Form: zonefile.RFC1035}, func(r zonefile.RR) error {
		return c.Add(r.Name, r.Type, r.TTL, r.Data)
	})
	require.NoError(t, err)
	return c
}

// dump returns a canonical text of a zone, without the serial.
func dump(sets iter.Seq[record.RRset]) string {
	var lines []string
	for set := range sets {
		if set.Type == record.TypeSOA {
			set.Data = [][]byte{record.WithSerial(set.Data[0], 0)}
		}
		set.Name = set.Name.Lower()
		for line := range strings.Lines(string(zonefile.AppendRRset(nil, set))) {
			lines = append(lines, line)
		}
	}

	slices.Sort(lines)
	return strings.Join(lines, "")
}

func sig(name, covered string, ttl, n int) string {
	return fmt.Sprintf("%s %d RRSIG %s 13 2 60 20300101000000 20200101000000 %d zone.test. AAAA\n", name, ttl, covered, n)
}

// randomZone returns the text of a random zone. Its results overlap a lot.
func randomZone(rnd *rand.Rand, serial int) string {
	text := fmt.Sprintf(head, serial)
	if rnd.IntN(2) == 0 {
		text += fmt.Sprintf("zone.test. 300 NS ns%d.zone.test.\n", rnd.IntN(3))
	}
	if rnd.IntN(3) == 0 {
		text += sig("zone.test.", "SOA", 300, rnd.IntN(3))
	}
	if rnd.IntN(3) == 0 {
		text += sig("zone.test.", "NS", 300, rnd.IntN(3))
	}

	for i := range 8 {
		name := fmt.Sprintf("n%d.zone.test.", i)
		switch rnd.IntN(4) {
		case 0:
			text += name + " 60 CNAME other.test.\n"
			continue
		case 1:
			continue
		}

		ttl := 60 * (1 + rnd.IntN(2))
		for j := range 4 {
			if rnd.IntN(2) == 0 {
				text += fmt.Sprintf("%s %d A 192.0.2.%d\n", name, ttl, j)
			}
			if rnd.IntN(3) == 0 {
				text += sig(name, "A", ttl, j)
			}
			if rnd.IntN(3) == 0 {
				text += fmt.Sprintf("%s %d TXT \"%d\"\n", name, ttl, j)
			}
		}

		if rnd.IntN(4) == 0 {
			text += fmt.Sprintf("%s 60 NSEC n%d.zone.test. A\n", name, rnd.IntN(9)) + sig(name, "NSEC", 60, rnd.IntN(2))
		}
	}

	return text
}

func storedContent(t *testing.T, v *store.View, zone uint32) *draft.Content {
	t.Helper()
	c := draft.New(apex, draft.Bounds{})
	for set := range v.RRsets(zone, "") {
		for _, d := range set.Data {
			require.NoError(t, c.Add(set.Name, set.Type, set.TTL, d))
		}
		for _, d := range set.Sigs {
			require.NoError(t, c.Add(set.Name, record.TypeRRSIG, set.TTL, d))
		}
	}

	return c
}

// The diff between any two versions turns one into the other, with one serial and one diff in the
// journal.
func TestDiffYieldsNewContent(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	s := storetest.New(t)
	s.LoadText(randomZone(rnd, 1))

	for round := range 300 {
		text := randomZone(rnd, rnd.IntN(1000))
		next := content(t, text)
		v := s.View()
		z, _ := v.FindZone(apex)
		d := draft.Compare(apex, storedContent(t, v, z.ID).RRsets(), next.RRsets(), 0, false)
		v.Close()

		change, ok := d.Change([]record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: z.Serial}})
		require.True(t, ok, "too large")
		res := s.Apply(change)[0]

		v = s.View()
		after, _ := v.FindZone(apex)
		require.Equal(t, dump(next.RRsets()), dump(v.RRsets(after.ID, "")), "round %d: %v %s", round, res.Status, res.Reason)
		if d.Empty() {
			assert.Equal(t, z.Serial, after.Serial, "round %d", round)
		} else {
			assert.True(t, record.SerialLess(z.Serial, after.Serial), "round %d", round)
			diffs, ok := v.Journal(apex, z.Serial)
			require.True(t, ok, "round %d", round)
			assert.Len(t, slices.Collect(diffs), 1, "round %d", round)
		}
		v.Close()

		assert.True(t, draft.Compare(apex, next.RRsets(), content(t, text).RRsets(), 0, false).Empty(), "round %d", round)
	}
}

// A load replaces any content with any other.
func TestLoad(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	s := storetest.New(t)
	for round := range 20 {
		next := content(t, randomZone(rnd, rnd.IntN(1000)))

		res, err := draft.Load{}.Run(t.Context(), proposer{s}, next)
		require.NoError(t, err)
		require.Equal(t, record.OK, res.Status, "round %d", round)

		v := s.View()
		z, ok := v.FindZone(apex)
		require.True(t, ok, "round %d", round)
		require.Equal(t, dump(next.RRsets()), dump(v.RRsets(z.ID, "")), "round %d", round)
		v.Close()
	}
}

func TestLoadWithAStaleSerialIsRefused(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(fmt.Sprintf(head, 1))
	stale := draft.Load{Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: 77777}}}

	res, err := stale.Run(t.Context(), proposer{s}, content(t, fmt.Sprintf(head, 5)))

	require.NoError(t, err)
	assert.Equal(t, record.CauseSerial, res.Cause)
}

func TestOnlyOneChangeMayIgnoreTheSerial(t *testing.T) {
	const added = "new.zone.test. 300 A 192.0.2.1\n"
	many := strings.TrimPrefix(hosts(8000), fmt.Sprintf(head, 1))
	isAbsent := record.Precondition{Kind: record.PreRRsetAbsent, Zone: apex, Name: record.MustName("new.zone.test"), Type: record.TypeA}
	tests := []struct {
		rule              string
		text              string
		conditions        int
		tooManySignatures bool
		want              record.Cause
	}{
		{rule: "one change", text: added, conditions: 1},
		{rule: "no conditions", text: added, want: record.CauseSerial},
		{rule: "the conditions do not fit", text: added, conditions: 20_000, want: record.CauseSerial},
		{rule: "the difference does not fit", text: many, conditions: 1, want: record.CauseSerial},
		{rule: "the signatures do not fit", text: added, conditions: 1, tooManySignatures: true, want: record.CauseSerial},
	}
	for _, test := range tests {
		t.Run(test.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(fmt.Sprintf(head, 1))
			d := draft.Of(content(t, fmt.Sprintf(head, 1)).RRsets(), 1, draft.Generated{}, content(t, fmt.Sprintf(head, 1)+test.text), 0)
			d.DiffPre = slices.Repeat([]record.Precondition{isAbsent}, test.conditions)
			s.Must(storetest.Add(t, "colleague.zone.test. 300 A 192.0.2.2")...)

			res, _, err := d.Commit(t.Context(), &signatureLimit{proposer{s}, test.tooManySignatures})

			require.NoError(t, err)
			assert.Equal(t, test.want, res.Cause)
		})
	}
}

// signatureLimit refuses the first change for its signatures, if isExceeded is set.
type signatureLimit struct {
	proposer
	isExceeded bool
}

func (l *signatureLimit) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if l.isExceeded {
		l.isExceeded = false
		return []record.Result{{Status: record.Refused, Cause: record.CauseSignatures}}, nil
	}
	return l.proposer.Propose(ctx, changes)
}

// proposer applies changes to a store at once.
type proposer struct{ s *storetest.Store }

func (p proposer) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	return p.s.Apply(changes...), nil
}

func TestEarlierSerialIsNotADifference(t *testing.T) {
	tests := []struct {
		rule      string
		serial    int
		more      string
		wantEmpty bool
	}{
		{rule: "an earlier serial is not a difference", serial: 4, wantEmpty: true},
		{rule: "the same serial", serial: 5, wantEmpty: true},
		{rule: "a later serial is a difference", serial: 6, wantEmpty: false},
		{rule: "an earlier serial with a new record", serial: 4, more: "a.zone.test. 60 A 192.0.2.1\n", wantEmpty: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			stored := content(t, fmt.Sprintf(head, 5))
			next := content(t, fmt.Sprintf(head, tt.serial)+tt.more)

			d := draft.Compare(apex, stored.RRsets(), next.RRsets(), 0, false)

			assert.Equal(t, tt.wantEmpty, d.Empty())
		})
	}
}

func TestContentRefusesInvalidRecords(t *testing.T) {
	soa := []byte("\x00\x00" + strings.Repeat("\x00", 20))
	tests := []struct {
		rule    string
		owner   string
		t       record.Type
		data    []byte
		wantErr error
	}{
		{rule: "a name outside", owner: "zone.example", t: record.TypeA, data: []byte{1, 2, 3, 4}, wantErr: draft.ErrContent},
		{
			rule:    "a name whose suffix splits a label",
			owner:   "xzone.test",
			t:       record.TypeA,
			data:    []byte{1, 2, 3, 4},
			wantErr: draft.ErrContent,
		},
		{rule: "a meta-type", owner: "a.zone.test", t: record.TypeANY, wantErr: draft.ErrContent},
		{rule: "OPT", owner: "a.zone.test", t: record.TypeOPT, wantErr: draft.ErrContent},
		{rule: "a second SOA", owner: "zone.test", t: record.TypeSOA, data: soa, wantErr: draft.ErrContent},
		{rule: "an SOA below the apex", owner: "a.zone.test", t: record.TypeSOA, data: soa, wantErr: draft.ErrContent},
		{rule: "a signature of a signature", owner: "a.zone.test", t: record.TypeRRSIG, data: []byte{0, 46}, wantErr: draft.ErrContent},
		{rule: "one record too many", owner: "a.zone.test", t: record.TypeTXT, data: []byte{0}, wantErr: draft.ErrTooLarge},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := draft.New(apex, draft.Bounds{Records: 2})
			require.NoError(t, c.Add(apex, record.TypeSOA, 1, soa))
			require.NoError(t, c.Add(apex, record.TypeNS, 1, []byte(apex)))

			assert.ErrorIs(t, c.Add(record.MustName(tt.owner), tt.t, 1, tt.data), tt.wantErr)
		})
	}
}

func TestContentNeedsAnSOA(t *testing.T) {
	assert.ErrorIs(t, draft.New(apex, draft.Bounds{}).Check(), draft.ErrContent)
}

func TestTypesAtFindsOnlyTheNameItself(t *testing.T) {
	c := draft.New(record.MustName("example."), draft.Bounds{})
	lines := []string{"b.example. 60 TXT x", "a.c.example. 60 TXT x", "B.example. 60 A 192.0.2.2", "b.example. 60 A 192.0.2.1"}
	for _, line := range lines {
		op := storetest.Op(t, record.OpAdd, line)
		require.NoError(t, c.Add(op.Name, op.Type, op.TTL, op.Data[0]))
	}

	assert.Equal(t, []record.Type{record.TypeA, record.TypeTXT}, c.TypesAt(record.MustName("b.Example.")))
	for _, name := range []string{"example.", "c.example.", "a.b.example.", "z.example."} {
		assert.Empty(t, c.TypesAt(record.MustName(name)), name)
	}
}

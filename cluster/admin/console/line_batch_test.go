package console

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// countingProposer counts proposed changes and lines.
type countingProposer struct {
	*recordingProposer
	changes, lines int
	largest        int // maximum number of ops in a change
}

func (c *countingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	c.changes += len(changes)
	for i := range changes {
		c.lines += len(changes[i].Ops)
		c.largest = max(c.largest, len(changes[i].Ops))
	}
	return c.recordingProposer.Propose(ctx, changes)
}

// newBatchConsole returns a Console with several zones.
func newBatchConsole(t *testing.T) (*Console, *countingProposer) {
	t.Helper()
	p := &countingProposer{recordingProposer: &recordingProposer{Proposer: zonetest.NewProposer(t)}}
	var ops []record.Op
	for _, apex := range []string{"a.example.", "sub.a.example.", "b.example.", "secondary.example."} {
		data, err := zoneconfig.DefaultZoneData(record.MustName(apex))
		require.NoError(t, err)
		ops = append(ops, record.Op{Kind: record.OpZoneCreate, Name: record.MustName(apex), TTL: 60, Data: data})
	}
	ops = append(ops, record.Op{
		Kind: record.OpZoneSetting,
		Name: record.MustName("secondary.example."),
		Type: record.ZoneSecondary,
		Data: [][]byte{[]byte(`{"primaries":["192.0.2.1"]}`)},
	})
	res, err := p.Propose(t.Context(), []record.Change{{Ops: ops}})
	require.NoError(t, err)
	require.Equal(t, record.OK, res[0].Status)
	s := newConsole(p, p.view)
	p.changes = 0
	p.lines = 0
	p.largest = 0
	return s, p
}

func randomLine(r *rand.Rand, i int) string {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	owner := fmt.Sprintf("n%d.%s", r.IntN(40), pick("a.example", "a.example", "a.example", "a.example.", "b.example", "sub.a.example"))
	switch r.IntN(300) {
	case 0:
		return "BEGIN\nADD: " + owner + " TXT x\nREMOVE: " + owner + " TXT x\nCOMMIT"
	case 1:
		return "TTL: " + owner + " 77 A"
	case 2:
		return "nonsense"
	case 3:
		return "ADD: x.secondary.example A 192.0.2.1"
	case 4:
		return "ADD: nowhere.example.net A 192.0.2.1"
	case 5:
		return fmt.Sprintf("ADD: a.example SOA ns.a.example. h.a.example. %d 1 1 1 1", (i+1)*10_000)
	case 6:
		return "REMOVE: a.example NS"
	}
	data := fmt.Sprint(pick("A 192.0.2.", "A 192.0.2.", "A 192.0.2.", "TXT x", "CNAME c", "MX 5 m"), r.IntN(3))
	return pick("ADD: ", "ADD: ", "ADD: ", "REMOVE: ", "REMOVE: ", "SET: ") + owner + pick(" ", " ", " 300 ") + data
}

// Batched lines have the same responses and results as separate changes.
func TestBatchedLinesEqualSeparateLines(t *testing.T) {
	serials := regexp.MustCompile(` (index|serial|change)=\d+|line \d+`)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 2))
			lines := make([]string, 3000)
			for i := range lines {
				lines[i] = randomLine(r, i)
			}
			input := strings.Join(lines, "\n") + "\n"
			batchConsole, batched := newBatchConsole(t)
			separateConsole, separate := newBatchConsole(t)

			got := sendLines(t, batchConsole, input)
			var want []string
			for few := range slices.Chunk(lines, minBatchedLines/2) {
				want = append(want, sendLines(t, separateConsole, strings.Join(few, "\n")+"\n")...)
			}

			require.Len(t, got, len(want))
			for i := range got {
				require.Equal(t, serials.ReplaceAllString(want[i], ""), serials.ReplaceAllString(got[i], ""), "response %d", i)
			}
			assert.LessOrEqual(t, separate.largest, 2)
			assert.Equal(t, separate.lines, batched.lines)
			assert.LessOrEqual(t, batched.changes, separate.changes/2)
			assert.Equal(t, zoneData(separate), zoneData(batched))
		})
	}
}

// zoneData returns all records except SOA records.
func zoneData(c *countingProposer) string {
	v := c.View()
	defer v.Close()
	var b strings.Builder
	for z := range v.Zones() {
		for set := range v.RRsets(z.ID, "") {
			if set.Type != record.TypeSOA {
				fmt.Fprintln(&b, set.Name.Lower(), set.Type, set.TTL, set.Data)
			}
		}
	}
	return b.String()
}

// If there are few lines, each line is a change.
func TestFewLinesAreNotBatched(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		lines   int
		changes int
	}{
		{"a few", minBatchedLines - 1, minBatchedLines - 1},
		{"enough", minBatchedLines, 1},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s, p := newBatchConsole(t)
			var in strings.Builder
			for i := range tt.lines {
				fmt.Fprintf(&in, "ADD: n%d.a.example A 192.0.2.1\n", i)
			}
			got := sendLines(t, s, in.String())
			slices.Sort(got)
			serials := len(slices.Compact(got))
			assert.Equal(t, tt.changes, p.changes)
			assert.Equal(t, tt.changes, serials)
		})
	}
}

// selectiveProposer refuses changes of one owner, or returns no results.
type selectiveProposer struct {
	*recordingProposer
	refusedOwner string // owner whose changes are refused
	err          error
	calls        int
}

func (p *selectiveProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	p.calls++
	if p.err != nil {
		return nil, p.err
	}
	var out []record.Result
	for i := range changes {
		if slices.ContainsFunc(changes[i].Ops, func(op record.Op) bool { return op.Name.String() == p.refusedOwner }) {
			out = append(out, record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: "not this one"})
			continue
		}
		res, err := p.recordingProposer.Propose(ctx, changes[i:i+1])
		if err != nil {
			return out, err
		}
		out = append(out, res...)
	}
	return out, nil
}

// signedReader reports that b.example is signed.
type signedReader struct{ store.Reader }

func (r signedReader) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	if n == record.ZoneDNSSEC && apex.String() == "b.example." {
		return []byte("on")
	}
	return r.Reader.ZoneSetting(apex, n)
}

func newSelectiveConsole(t *testing.T, proposer *selectiveProposer) *Console {
	t.Helper()
	_, p := newBatchConsole(t)
	proposer.recordingProposer = p.recordingProposer
	return newConsole(proposer, func() store.Reader { return signedReader{p.view()} })
}

func addLines(n int) string {
	var in strings.Builder
	for i := range n {
		fmt.Fprintf(&in, "ADD: n%d.b.example A 192.0.2.1\n", i)
	}
	return in.String()
}

// If a batch is refused, its lines are proposed separately, so that only the invalid one is
// refused.
func TestRefusedBatchIsSplit(t *testing.T) {
	s := newSelectiveConsole(t, &selectiveProposer{refusedOwner: "n70.b.example."})
	for i, answer := range sendLines(t, s, addLines(200)) {
		want := map[bool]string{true: "REFUSED: not this one", false: "OK "}[i == 70]
		assert.True(t, strings.HasPrefix(answer, want), "line %d: %s", i, answer)
	}
}

// After changes without a result, the remaining lines are not proposed. Otherwise, each batch would
// have to time out.
func TestLinesAfterMissingResultAreSkipped(t *testing.T) {
	tests := []struct {
		err         error
		first, last string
	}{
		{err: operator.ErrNoLeader, first: "UNAVAILABLE: not done", last: "UNAVAILABLE: not done"},
		{err: operator.ErrUnknown, first: "UNAVAILABLE: outcome unknown", last: "UNAVAILABLE: not done"},
	}

	for _, tt := range tests {
		t.Run(tt.err.Error(), func(t *testing.T) {
			p := &selectiveProposer{err: tt.err}

			answers := sendLines(t, newSelectiveConsole(t, p), addLines(500))

			assert.Equal(t, 1, p.calls)
			require.Len(t, answers, 500)
			assert.Regexp(t, "^"+tt.first, answers[0])
			assert.Regexp(t, "^"+tt.last, answers[499])
		})
	}
}

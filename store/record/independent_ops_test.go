package record

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestResultForOp(t *testing.T) {
	parent := ZoneSerial{Zone: MustName("example.org"), Serial: 5}
	child := ZoneSerial{Zone: MustName("sub.example.org"), Serial: 7}
	res := Result{Status: OK, Index: 9, Zones: []ZoneSerial{child, parent}, Reason: "odd"}
	outcomes := []OpOutcome{
		{Status: OK},
		{Status: Unchanged},
		{Status: Unchanged},
		{Status: OK},
		{Status: Refused, Cause: CauseRule, Reason: "no"},
		{Status: OK, Reason: "well"},
	}
	for i, o := range outcomes {
		res.AddOutcome(i, o)
	}

	t.Run("equal outcomes are merged, and plain successes omitted", func(t *testing.T) {
		require.Len(t, res.Outcomes, 3)
		assert.Equal(t, 2, res.Outcomes[0].Count)
	})

	t.Run("the outcomes survive encoding", func(t *testing.T) {
		b, _ := res.AppendBinary(nil)
		got, err := DecodeResult(b)
		require.NoError(t, err)
		assert.Equal(t, res, got)
	})

	t.Run("each op gets its own result", func(t *testing.T) {
		op := func(owner string, typ Type) *Op { return &Op{Kind: OpAdd, Name: MustName(owner), Type: typ} }
		tests := []struct {
			op   *Op
			want Result
		}{
			{op: op("www.example.org", TypeA), want: Result{Status: OK, Index: 9, Zones: []ZoneSerial{parent}, Reason: "odd"}},
			{op: op("www.sub.example.org", TypeA), want: Result{Status: Unchanged, Index: 9, Zones: []ZoneSerial{child}}},
			{op: op("sub.example.org", TypeDS), want: Result{Status: Unchanged, Index: 9, Zones: []ZoneSerial{parent}}},
			{op: op("sub.example.org", TypeA), want: Result{Status: OK, Index: 9, Zones: []ZoneSerial{child}, Reason: "odd"}},
			{op: op("x", TypeA), want: Result{Status: Refused, Cause: CauseRule, Index: 9, Reason: "no"}},
			{op: op("Example.org", TypeNS), want: Result{Status: OK, Index: 9, Zones: []ZoneSerial{parent}, Reason: "well"}},
		}

		for i, tt := range tests {
			assert.Equal(t, tt.want, res.ForOp(i, tt.op), "op %d", i)
		}
	})
}

func TestRefusalOfAChangeAppliesToEachOp(t *testing.T) {
	refused := Result{Status: Refused, Cause: CauseSigning, Reason: "not yet"}
	op := AddOp("", MustName("x"), TypeA, 0)

	assert.Equal(t, refused, refused.ForOp(3, &op))
}

// The size of a result stays within MaxResultSize and Slots.
func TestResultSizeIsBounded(t *testing.T) {
	c := Change{By: "x", Independent: true}
	res := Result{Status: OK}
	for i := range MaxIndependentOps {
		c.Ops = append(c.Ops, Op{Kind: OpRemoveName, Name: Root})
		res.AddOutcome(i, OpOutcome{Status: Refused, Cause: CauseRule, Reason: strings.Repeat(string(rune('a'+i%2)), MaxReason)})
	}

	encoded, err := c.AppendBinary(nil)
	require.NoError(t, err)
	b, _ := res.AppendBinary(nil)
	limit := MaxResultSize(encoded)
	assert.LessOrEqual(t, len(b), limit)
	assert.LessOrEqual(t, limit, 2*len(b))

	slots := int(res.Slots())
	assert.GreaterOrEqual(t, slots, MaxIndependentOps)
	assert.LessOrEqual(t, slots, MaxIndependentOps*11/10)
	assert.Equal(t, MaxIndependentOps, Outcomes(encoded))

	plain, _ := (&Change{By: "x", Ops: c.Ops}).AppendBinary(nil)
	assert.LessOrEqual(t, MaxResultSize(plain), 6000)
	assert.Equal(t, 1, Outcomes(plain))
}

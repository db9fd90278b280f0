package history_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func (z *sharedZone) mustApply(ops ...record.Op) {
	z.t.Helper()
	c := record.Change{By: "ann", ID: record.RequestID{byte(z.Current().Index)}, Ops: ops}
	res := z.apply(c)
	require.Equal(z.t, record.OK, res.Status, "the change %v has the status %v (%s), want OK", ops, res.Status, res.Reason)
}

// loadText replaces the content of the zone leniently. text follows the name of the apex.
func (z *sharedZone) loadText(text string) {
	id := record.LoadID{0xfe, byte(z.Current().Index)}
	ops := []record.Op{{Kind: record.OpLoadBegin, Flags: record.OpLenient, Name: z.apex, Load: id}}
	for _, set := range storetest.RRsets(z.t, "$ORIGIN z.test.\n@"+text) {
		ops = append(ops, record.Op{Kind: record.OpLoadAdd, Load: id, Name: set.Name, Type: set.Type, TTL: set.TTL, Data: set.Data})
	}
	z.mustApply(append(ops, record.Op{Kind: record.OpLoadCommit, Name: z.apex, Load: id}, record.OverrideAllOp())...)
}

// ops parses steps that are separated by "; ". A step is +RECORD, -RECORD, !RECORD for a lenient
// addition, or the name of a setting.
func (z *sharedZone) ops(text string) (ops []record.Op) {
	settings := map[string]record.Op{
		"sign":        {Kind: record.OpZoneSetting, Name: z.apex, Type: record.ZoneDNSSEC, Data: [][]byte{[]byte("{}")}},
		"secondary":   {Kind: record.OpZoneSetting, Name: z.apex, Type: record.ZoneSecondary, Data: [][]byte{[]byte("{}")}},
		"view":        {Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}},
		"remove view": {Kind: record.OpSetting, Type: record.SettingView},
	}
	for step := range strings.SplitSeq(text, "; ") {
		op, isSetting := settings[step]
		switch {
		case isSetting:
		case step[0] == '-':
			op = storetest.Op(z.t, record.OpRemove, step[1:])
		default:
			op = storetest.Op(z.t, record.OpAdd, step[1:])
		}
		if step[0] == '!' {
			op.Flags = record.OpLenient
		}
		ops = append(ops, op)
	}
	return ops
}

// checkContent checks that the zone has each of the texts, except for those that start with "!".
func (z *sharedZone) checkContent(texts ...string) {
	z.t.Helper()
	dump := z.dump()
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "!")
		assert.NotEqual(z.t, absent, strings.Contains(dump, text))
	}
}

func subjects(plan *history.Plan) string {
	return strings.ReplaceAll(strings.Join(plan.NotUndone, ", "), " (ann)", "")
}

func TestUndoLeavesAloneWhatTheStateMachineRefuses(t *testing.T) {
	const (
		address, text, alias = "a.z.test. 60 A 192.0.2.7", "a.z.test. 60 TXT old", "a.z.test. 60 CNAME old.test."
		pool, dname, below   = "a.z.test. 60 POOL 192.0.2.7", "a.z.test. 60 DNAME old.test.", "b.a.z.test. 60 A 192.0.2.7"
		cut, occluded        = "a.z.test. 60 NS ns.test.", "b.a.z.test. 60 ALIAS old.test."
		inView               = "a.z.test.@office 60 A 10.0.0.1"
	)
	for _, tt := range []struct {
		rule, before, change, later, left string
		want                              []string
	}{
		{"a view needs the type", "view; sign", "+" + address + "; +" + text, "+" + inView, "a.z.test A", []string{"192.0.2.7", "!TXT"}},
		{
			"a removed view", "view; +" + inView + "; +" + text, "-" + inView + "; -" + text, "remove view",
			"a.z.test@office A",
			[]string{"TXT"},
		},
		{
			"the last NS record", "view", "+z.test. 300 NS new.test.; +z.test. 60 TXT x", "-z.test. 300 NS ns.z.test.",
			"z.test NS",
			[]string{"new.test.", "!TXT"},
		},
		{
			"a name server that stays keeps its address", "view", "+z.test. 300 NS A.z.test.; +" + address + "; +" + text,
			"-z.test. 300 NS ns.z.test.", "z.test NS, a.z.test A",
			[]string{"192.0.2.7", "!TXT"},
		},
		{
			"unless it has another one", "+a.z.test. 60 AAAA ::1", "+z.test. 300 NS a.z.test.; +" + address,
			"-z.test. 300 NS ns.z.test.", "z.test NS",
			[]string{"!192.0.2.7"},
		},
		{
			"and so does that of a delegation", "view", "+c.z.test. 300 NS a.z.test.; +" + address,
			"+c.z.test. 5 NS a.z.test.", "a.z.test A, c.z.test NS",
			[]string{"192.0.2.7"},
		},
		{"a name server that goes", "+" + text, "+z.test. 300 NS a.z.test.; +" + address, "view", "", []string{"!192.0.2.7"}},
		{"a DNAME above", "+" + below, "-" + below, "+" + dname, "b.a.z.test A", []string{"DNAME", "!192.0.2.7"}},
		{"a name below a DNAME", "+" + dname, "-" + dname, "+" + below, "a.z.test DNAME", []string{"!DNAME"}},
		{"NS next to a DNAME", "+" + dname, "-" + dname, "+a.z.test. 60 NS ns.test.", "a.z.test DNAME", []string{"!DNAME"}},
		{"a second CNAME", "+" + alias, "-" + alias, "+a.z.test. 60 CNAME new.test.", "a.z.test CNAME", []string{"!old.test."}},
		{
			"the replacement of a refused RRset stays", "+" + alias, "-" + alias + "; +" + address, "+" + text,
			"a.z.test A, a.z.test CNAME",
			[]string{"192.0.2.7", "!CNAME"},
		},
		{
			"a pool in a delegation", "+" + pool + "; +" + text, "-" + pool + "; -" + text, "+a.z.test. 60 NS ns.test.",
			"a.z.test POOL",
			[]string{"TXT", "!192.0.2.7"},
		},
		{"a pool in an earlier delegation", "+" + pool + "; +" + cut, "-" + pool, "view", "", []string{"192.0.2.7"}},
		{"a pool with its delegation", "+" + pool + "; +" + cut, "-" + pool + "; -" + cut, "view", "", []string{"192.0.2.7", "ns.test."}},
		{"an ALIAS below an earlier delegation", "+" + occluded + "; +" + cut, "-" + occluded, "view", "", []string{"b.a.z.test."}},
		{"an ALIAS below a later one", "+" + occluded, "-" + occluded, "+" + cut, "b.a.z.test ALIAS", []string{"!b.a.z.test."}},
		{"a pool of a name server", "+" + pool, "-" + pool, "+z.test. 300 NS a.z.test.", "a.z.test POOL", []string{"!192.0.2.7"}},
		{"a pool next to later addresses", "+" + pool, "-" + pool, "+a.z.test. 60 A 192.0.2.8", "a.z.test POOL", []string{"192.0.2.8"}},
		{"the earlier CNAME had the same neighbor", "+" + text + "; !" + alias, "-" + alias, "+b.z.test. 60 TXT x", "", []string{"CNAME"}},
		{"and the earlier DNAME", "+" + below + "; !" + dname, "-" + dname + "; -" + below, "view", "", []string{"DNAME", "192.0.2.7"}},
		{"and the second CNAME", "+" + alias + "; !a.z.test. 60 CNAME new.test.", "-" + alias, "view", "", []string{"old.test."}},
		{"but not a later neighbor", "+" + text + "; !" + alias, "-" + alias, "+" + address, "a.z.test CNAME", []string{"!CNAME"}},
		{"or a later name below", "+" + below + "; !" + dname, "-" + dname, "+c.a.z.test. 60 TXT x", "a.z.test DNAME", []string{"!DNAME"}},
		{
			"steps in any order", "+" + dname + "; +c.z.test. 60 TXT x", "-" + dname + "; +" + below + "; -c.z.test. 60 TXT x",
			"+c.z.test. 60 CNAME x.test.", "c.z.test TXT",
			[]string{"DNAME", "!192.0.2.7"},
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			z := newSharedZone(t)
			z.mustApply(z.ops(tt.before)...)
			z.mustApply(append(z.ops(tt.change+"; +www.z.test. 60 A 192.0.2.66"), record.Confirm(time.Minute))...)
			change := z.history()[0].Change
			z.mustApply(z.ops(tt.later)...)
			plan, err := z.undo(change, "force")
			require.NoError(t, err)
			assert.Equal(t, tt.left, subjects(&plan))
			z.checkContent(append(tt.want, "!192.0.2.66")...)
		})
	}
}

func TestUndoKeepsTheAddressOfAnMNAMEThatStays(t *testing.T) {
	z := newSharedZone(t)
	soa := func(refresh string) record.Op {
		return storetest.Op(t, record.OpReplaceRRset, "z.test. 300 SOA a.z.test. h.z.test. 1 "+refresh+" 600 86400 60")
	}
	z.mustApply(append(z.ops("+a.z.test. 60 A 192.0.2.7; +www.z.test. 60 A 192.0.2.66"), soa("3600"))...)
	change := z.history()[0].Change
	z.mustApply(soa("77"))
	plan, err := z.undo(change, "")
	require.NoError(t, err)
	assert.Equal(t, "z.test SOA, a.z.test A", subjects(&plan))
	z.checkContent("192.0.2.7", "!192.0.2.66")
}

func TestUndoKeepsTheAddressOfANameServerInAnotherZone(t *testing.T) {
	z := newSharedZone(t)
	z.LoadText("$ORIGIN zz.test.\n@" + apexData)
	z.mustApply(z.ops("+a.z.test. 60 A 192.0.2.7; +www.z.test. 60 A 192.0.2.66; +zz.test. 300 NS a.z.test.")...)
	change := z.history()[0].Change
	z.mustApply(z.ops("-zz.test. 300 NS ns.zz.test.")...)
	plan, err := z.undo(change, "")
	require.NoError(t, err)
	assert.Equal(t, "a.z.test A, zz.test NS", subjects(&plan))
	z.checkContent("192.0.2.7", "!192.0.2.66")
}

func TestUndoKeepsTheLimitOfAnRRset(t *testing.T) {
	z := newSharedZone(t)
	z.run("add "+a1, "remove "+a1+"; add x 60 TXT x")
	change := z.history()[0].Change
	full := record.Op{Kind: record.OpAdd, Name: z.apex.Below("www"), Type: record.TypeA, TTL: 60}
	for i := range record.MaxSetRecords {
		full.Data = append(full.Data, []byte{10, 0, byte(i >> 8), byte(i)})
	}
	z.mustApply(full)

	plan, err := z.undo(change, "")

	require.NoError(t, err)
	assert.Contains(t, plan.Annotate(record.Result{}).Reason, "at most 1000")
	require.Len(t, plan.Refused, 1)
	assert.Equal(t, plan.NotUndone[0], plan.Refused[0].Item)
	assert.Contains(t, plan.Refused[0].Reason, "at most 1000")

	ownChanges := history.Visibility(func(_ record.Name, owner record.OwnerID) bool { return owner != "" })
	assert.Nil(t, ownChanges.Omissions(plan.Omissions).Refused)

	z.checkContent("!192.0.2.1", "!TXT")
}

func TestUndoEndsUnconfirmedChangeOfAZoneThatAcceptsNoChanges(t *testing.T) {
	z := newSharedZone(t)
	z.run("add " + a1 + "; confirm")
	z.mustApply(z.ops("secondary")...)

	plan, err := z.undo(z.history()[0].Change, "force")

	require.NoError(t, err)
	assert.Equal(t, "the records of z.test.", subjects(&plan))
	assert.Equal(t, "partly undone", z.history()[0].Confirmation)
}

// After a large load, the zone returns to a retained version, of which only some names are compared.
func TestUndoAndRollbackOfLoadLeaveRefusedRRsetsAlone(t *testing.T) {
	tests := []struct{ rule, before, later, left, absent string }{
		{
			rule:   "a DNAME above a later name",
			before: "+a.z.test. 60 DNAME old.test.",
			later:  "+b.a.z.test. 60 TXT x",
			left:   "a.z.test DNAME",
			absent: "!old.test.",
		},
		{
			rule:   "a name below a later DNAME",
			before: "+b.a.z.test. 60 TXT old",
			later:  "+a.z.test. 60 DNAME x.test.",
			left:   "b.a.z.test TXT",
			absent: "!old",
		},
		{
			rule:   "a removed view",
			before: "view; +a.z.test.@office 60 TXT old",
			later:  "remove view",
			left:   "a.z.test@office TXT",
			absent: "!old",
		},
	}

	for _, tt := range tests {
		for _, mode := range []string{"undo, small", "undo, large", "rollback, small", "rollback, large"} {
			t.Run(tt.rule+", "+mode, func(t *testing.T) {
				z := newSharedZone(t)
				if strings.Contains(mode, "large") {
					z.limitJournal(z.apex, record.JournalBounds{Bytes: 3000})
				}
				z.mustApply(z.ops(tt.before + "; +www.z.test. 60 A 192.0.2.9")...)
				z.load(200)
				load := z.history()[0]

				later := record.Change{Ops: z.ops(tt.later)}
				later.SetWriter(record.Writer{ID: "git"})
				z.mustApply(later.Ops...)
				restore := func() (history.Plan, error) { return z.undo(load.Change, "force") }
				if strings.HasPrefix(mode, "rollback") {
					restore = func() (history.Plan, error) { return z.rollback(load.From, "") }
				}

				plan, err := restore()

				require.NoError(t, err)
				assert.Equal(t, tt.left, subjects(&plan))
				assert.Equal(t, strings.Contains(mode, "large"), load.Start)

				z.checkContent("192.0.2.9", "!h1.", tt.absent)
			})
		}
	}
}

func TestUndoRestoresManyNamesAroundRefusedOnes(t *testing.T) {
	z := newSharedZone(t)
	var lines, aliases []string
	for i := range 500 {
		lines = append(lines, fmt.Sprintf("h%d.z.test. 60 A 192.0.2.1", i))
		if i%10 == 0 {
			aliases = append(aliases, fmt.Sprintf("h%d.z.test. 60 CNAME x.test.", i))
		}
	}

	z.mustApply(storetest.Add(t, lines...)...)
	z.mustApply(storetest.Remove(t, lines...)...)
	change := z.history()[0].Change
	z.mustApply(storetest.Add(t, aliases...)...)

	plan, err := z.undo(change, "")

	require.NoError(t, err)
	assert.Equal(t, len(lines)-len(aliases), strings.Count(z.dump(), "192.0.2.1"), "restored addresses")
	assert.Contains(t, plan.NotUndone, "h490.z.test A (ann)")
}

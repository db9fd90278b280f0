package history_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// sharedZone is the zone z.test. The time of each change is its index in seconds.
type sharedZone struct {
	t *testing.T
	*storetest.Store
	apex record.Name
}

func newSharedZone(t *testing.T) *sharedZone { return newSharedZoneAt(t, record.LatestLevel()) }

func newSharedZoneAt(t *testing.T, level uint16) *sharedZone {
	z := &sharedZone{t: t, Store: storetest.NewAt(t, level), apex: record.MustName("z.test")}
	z.LoadText("$ORIGIN z.test.\n@" + apexData)
	return z
}

// change builds a change from steps that are separated by "; ". A step is an option such as
// owner=git, or a verb with a record whose name is relative to the zone.
func (z *sharedZone) change(text string) (c record.Change) {
	var w record.Writer
	var markers []record.Op
	for step := range strings.SplitSeq(text, "; ") {
		verb, line, _ := strings.Cut(step, " ")
		name, rest, _ := strings.Cut(line, " ")
		op := func(kind record.OpKind) record.Op { return storetest.Op(z.t, kind, name+".z.test. "+rest) }

		switch key, value, _ := strings.Cut(verb, "="); key {
		case "owner":
			w.ID = record.OwnerID(value)
		case "lease":
			_, _ = fmt.Sscan(value, &w.Lease)
		case "limited":
			w.ID = "token:k8s"
			w.Limited = true
		case "reassign":
			w.Reassign = true
		case "force":
			markers = append(markers, record.OverrideAllOp())
		case "confirm":
			markers = append(markers, record.Confirm(time.Minute))
		case "add":
			c.Ops = append(c.Ops, op(record.OpAdd))
		case "ttl":
			c.Ops = append(c.Ops, op(record.OpAdd))
			c.Ops[len(c.Ops)-1].Flags = record.OpIfAbsent
		case "set":
			c.Ops = append(c.Ops, op(record.OpReplaceRRset))
		case "remove":
			c.Ops = append(c.Ops, op(record.OpRemove))
		case "prune":
			removal := op(record.OpRemove)
			removal.Flags = record.OpAnnotated
			c.Ops = append(c.Ops, removal)
		case "disable":
			removal := op(record.OpRemove)
			commentOp, _ := record.AnnotateOp(z.apex, removal.Name, removal.Type,
				storetest.Op(z.t, record.OpAdd, name+".z.test. "+rest).TTL, nil, removal.Data)
			c.Ops = append(c.Ops, removal, commentOp)
		case "comment":
			commentOp, _ := record.AnnotateOp(z.apex, z.apex.Below(name), record.TypeA, 0, []record.Comment{{Text: rest}}, nil)
			c.Ops = append(c.Ops, commentOp)
		case "expire":
			c.Ops = append(c.Ops, record.Expire(z.apex, z.apex.Below(name), record.TypeA, z.now()))
		default:
			require.FailNow(z.t, "unknown step", step)
		}
	}

	c.Ops = append(c.Ops, markers...)
	c.By = "ann"
	c.ID = record.RequestID{byte(z.Current().Index)}
	c.SetWriter(w)
	return c
}

func (z *sharedZone) now() time.Time { return time.Unix(int64(z.Current().Index)+1, 0) }

func (z *sharedZone) apply(c record.Change) record.Result {
	return z.Apply(c)[0]
}

// run applies changes. "wait" lets ten seconds pass.
func (z *sharedZone) run(changes ...string) {
	z.t.Helper()
	for _, text := range changes {
		if text == "wait" {
			for range 10 {
				z.apply(record.Change{})
			}
		} else {
			res := z.apply(z.change(text))
			require.Equal(z.t, record.OK, res.Status, "%s: %s", text, res.Reason)
		}
	}
}

// content lists the records below the apex with their attributes, without the ends of leases.
func (z *sharedZone) content() string {
	v := z.View()
	defer v.Close()
	zone, _ := record.ZoneAt(v, z.apex)
	var lines []string

	add := func(set record.RRset, ttl uint32, data [][]byte, state string) {
		for _, d := range data {
			c := v.OwnershipsOf(z.apex, set.Name, set.Type).Of(set.Type, d)
			line := fmt.Sprint(strings.TrimSuffix(set.Name.String(), ".z.test."), " ", ttl, " ",
				zonefile.FormatRData(set.Type, d), " ", c.Owner, state)
			if c.Expires != 0 {
				line += " leased"
			}
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
	}

	for set := range v.RRsets(zone.ID, "") {
		if !set.Name.Equal(z.apex) {
			add(set, set.TTL, set.Data, "")
		}
	}

	for set := range v.Annotations(z.apex, "") {
		add(set.RRset, set.Annotation.TTL, set.Annotation.Disabled, " disabled")
		for _, c := range set.Annotation.Comments {
			lines = append(lines, "#"+c.Text)
		}
	}

	slices.Sort(lines)
	return strings.Join(lines, ", ")
}

func (z *sharedZone) limitJournal(apex record.Name, bounds record.JournalBounds) {
	z.Must(record.Op{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneJournal, Data: [][]byte{bounds.Append(nil)}})
}

func (z *sharedZone) history() []history.ChangeEntry {
	v := z.View()
	defer v.Close()
	return slices.Collect(history.OfZone(v, z.apex, 0, false))
}

// restore applies a plan with options.
func (z *sharedZone) restore(options string, build func(*history.Restorer) (history.Plan, error)) (history.Plan, error) {
	v := z.View()
	defer v.Close()
	plan, err := build(&history.Restorer{View: v, Now: z.now()})
	if err != nil || !plan.HasEffect() {
		return plan, err
	}
	if options != "" {
		plan.Change.Ops = append(plan.Change.Ops, z.change(options).Ops...)
	}
	if res := z.apply(plan.Change); res.Status == record.Refused {
		return plan, errors.New(res.Reason)
	}
	return plan, nil
}

func (z *sharedZone) undo(number uint64, options string) (history.Plan, error) {
	return z.restore(options, func(r *history.Restorer) (history.Plan, error) {
		c, err := history.FindChange(r.View, number)
		if err != nil {
			return history.Plan{}, err
		}
		return r.UndoChange(&c)
	})
}

func (z *sharedZone) rollback(serial uint32, options string) (history.Plan, error) {
	return z.restore(options, func(r *history.Restorer) (history.Plan, error) {
		zone, _ := record.ZoneAt(r.View, z.apex)
		owner, _ := strings.CutPrefix(options, "owner=")
		return r.Rollback(zone, serial, record.OwnerID(strings.TrimPrefix(owner, "force")), options == "force")
	})
}

const (
	a1, a2, a3 = "www 60 A 192.0.2.1", "www 60 A 192.0.2.2", "www 60 A 192.0.2.3"
	www1, www2 = "www 60 192.0.2.1", "www 60 192.0.2.2"
	www3       = "www 60 192.0.2.3"
)

func TestUndoRestoresTheExactState(t *testing.T) {
	start := []string{"add " + a1 + "; owner=git", "add " + a2 + "; owner=dhcp; lease=999", "add " + a3, "comment www rack 7"}
	for _, change := range []string{
		"set www 5 A 192.0.2.9; force",
		"remove " + a1 + "; remove " + a2 + "; remove " + a3 + "; force",
		"add " + a1 + "; add " + a2 + "; owner=other; reassign; force",
		"add " + a2 + "; owner=dhcp",
		"add " + a3 + "; lease=5; confirm",
		"disable " + a2 + "; owner=dhcp",
		"comment www rack 8",
		"set www 60 POOL 192.0.2.7 192.0.2.8 check=tcp:80; force",
	} {
		t.Run(change, func(t *testing.T) {
			z := newSharedZone(t)
			z.run(start...)
			before := z.content()
			z.run(change)
			changed := z.content()
			require.NotEqual(t, before, changed)

			_, err := z.undo(z.history()[0].Change, "force")
			require.NoError(t, err)
			assert.Equal(t, before, z.content())
			assert.Equal(t, "undone", z.history()[1].Undone)

			_, err = z.undo(z.history()[0].Change, "force")
			require.NoError(t, err)
			assert.Equal(t, changed, z.content(), "after the undo of the undo")
		})
	}
}

func TestUndoKeepsLaterChanges(t *testing.T) {
	const pool, pooled = "set www 60 POOL 192.0.2.3", "#b, " + www3 + ", " + www3
	const mail = "add mail 60 A 192.0.2.9; "
	tests := []struct {
		rule, before, change string
		later                []string
		want, notUndone      string
	}{
		{
			rule:   "another record is no conflict",
			before: "add " + a1,
			change: "set " + a2,
			later:  []string{"add " + a3},
			want:   www1 + ", " + www3,
		},
		{
			rule:   "the TTL of a later record stays",
			before: "add " + a1,
			change: "add " + a2,
			later:  []string{"add www 5 A 192.0.2.3"},
			want:   "www 5 192.0.2.1, www 5 192.0.2.3",
		},
		{
			rule:   "the end of another lease is no conflict",
			before: "add " + a1 + "; lease=5",
			change: "add " + a2,
			later:  []string{"wait", "expire www"},
			want:   "",
		},
		{
			rule:   "the end of its own lease is no conflict",
			before: "add " + a1,
			change: "set " + a2 + "; lease=5",
			later:  []string{"wait", "expire www"},
			want:   www1,
		},
		{rule: "an ended lease is not revived", before: "add " + a1 + "; lease=5", change: "set " + a2, later: []string{"wait"}, want: ""},
		{
			rule:   "a renewed lease stays",
			before: "add " + a1 + "; lease=5",
			change: "add " + a1 + "; owner=x; reassign",
			later:  []string{"add " + a1 + "; owner=x; lease=99", "wait"},
			want:   www1 + " leased",
		},
		{
			rule:      "a replacement is a conflict",
			before:    "add " + a1,
			change:    mail + "set " + a2,
			later:     []string{"set " + a3},
			want:      www3,
			notUndone: "www.z.test A (ann)",
		},
		{
			rule:      "the replacement of a lease is a conflict",
			before:    "add " + a1,
			change:    mail + "set " + a2 + "; lease=5",
			later:     []string{"set " + a3, "wait"},
			want:      www3,
			notUndone: "www.z.test A (ann)",
		},
		{
			rule:      "a takeover is a conflict",
			before:    "add " + a1,
			change:    mail + "set " + a2,
			later:     []string{"add " + a2 + "; owner=git"},
			want:      www2 + " git",
			notUndone: "www.z.test A (ann)",
		},
		{
			rule:      "a new TTL is a conflict",
			before:    "add " + a1,
			change:    mail + "set " + a2,
			later:     []string{"set www 5 A 192.0.2.2"},
			want:      "www 5 192.0.2.2",
			notUndone: "www.z.test A (ann)",
		},
		{
			rule:      "a CNAME is a conflict",
			before:    "add " + a1,
			change:    mail + "remove " + a1,
			later:     []string{"add www 60 CNAME x.test."},
			want:      "www 60 x.test.",
			notUndone: "www.z.test A (ann)",
		},
		{
			rule:   "the comment of a later pool stays",
			before: "add " + a1,
			change: mail + "add " + a2,
			later:  []string{"comment www b", pool},
			want:   pooled,
		},
		{
			rule:   "also if the change created the RRset",
			before: "add x 60 TXT x",
			change: mail + "add " + a2,
			later:  []string{"comment www b", pool},
			want:   pooled + `, x 60 "x"`,
		},
		{
			rule:      "a later comment stays",
			before:    "add " + a1,
			change:    "set " + a2 + "; comment www a",
			later:     []string{"comment www b"},
			want:      "#b, " + www1,
			notUndone: "the comments of www.z.test A (ann)",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			z := newSharedZone(t)
			z.run(tt.before, tt.change+"; confirm")
			number := z.history()[0].Change
			z.run(tt.later...)

			plan, err := z.undo(number, "force")

			require.NoError(t, err)
			assert.Equal(t, tt.want, z.content())
			assert.Equal(t, tt.notUndone, strings.Join(plan.NotUndone, ","))

			want := "undone"
			reported := 0
			if tt.notUndone != "" {
				want = "partly undone"
				reported = 1
			}
			entries := z.history()
			v := z.View()
			defer v.Close()
			status := entries[slices.IndexFunc(entries, func(e history.ChangeEntry) bool { return e.Change == number })].Confirmation
			assert.Equal(t, want, status)
			assert.Len(t, history.PartlyUndoneChanges(v), reported)
			assert.Empty(t, history.UnconfirmedChanges(v))
		})
	}
}

func TestUndoOfLimitedWriterTakesNothingFromOthers(t *testing.T) {
	const own, ns = www1 + " token:k8s", "www 60 NS ns.test."
	for _, tt := range []struct {
		rule   string
		before []string
		change string
		later  string
		want   string
	}{
		{"an RRset that was taken", []string{"add " + a1 + "; limited"}, "remove " + a1, "add " + a2, www2},
		{"a name that was taken", []string{"add " + a1 + "; limited"}, "remove " + a1, "add www 60 TXT x", `www 60 "x"`},
		{"a name below a delegation", []string{"add " + ns + "; limited"}, "remove " + ns, "add a.www 60 TXT x", `a.www 60 "x"`},
		{
			"the TTL of others",
			[]string{"add " + a1 + "; limited"},
			"set www 5 A 192.0.2.1", "add www 5 A 192.0.2.2", "www 5 192.0.2.1 token:k8s, www 5 192.0.2.2",
		},
		{
			"a name that it shared before",
			[]string{"add " + a1 + "; limited", "add " + a2},
			"remove " + a1, "add x 60 TXT x", own + ", " + www2 + `, x 60 "x"`,
		},
	} {
		z := newSharedZone(t)
		z.run(append(tt.before, tt.change+"; limited; confirm")...)
		number := z.history()[0].Change
		z.run(tt.later)
		_, err := z.undo(number, "force")
		require.NoError(t, err, tt.rule)
		assert.Equal(t, tt.want, z.content(), tt.rule)
	}
}

func TestUndoNeedsForceForOtherOwners(t *testing.T) {
	for _, change := range []string{
		"remove " + a1 + "; force", "add " + a2 + "; owner=git", "disable " + a1 + "; force", "add " + a1 + "; reassign; force",
	} {
		z := newSharedZone(t)
		z.run("add "+a1+"; owner=git", change)
		number := z.history()[0].Change
		_, err := z.undo(number, "")
		assert.ErrorContains(t, err, `belongs to "git"`, "%s: undo returned %v, want an error that names the owner git", change, err)
		_, err = z.undo(number, "owner=git")
		require.NoError(t, err, "%s, as the owner", change)
		assert.Equal(t, www1+" git", z.content(), "%s, as the owner", change)
	}
}

func TestRollbackLeavesOtherOwnersAlone(t *testing.T) {
	tests := []struct {
		options, want string
		others        int
	}{
		{options: "", want: "#rack 7, app 60 192.0.2.6 git, new 60 192.0.2.8 dhcp leased, " + www1, others: 3},
		{options: "owner=git", want: "#rack 7, app 60 192.0.2.5 git, new 60 192.0.2.8 dhcp leased, " + www1, others: 1},
		{options: "force", want: "#rack 7, app 60 192.0.2.5 git, " + www1, others: 0},
	}

	for _, tt := range tests {
		for _, large := range []bool{false, true} {
			t.Run(fmt.Sprintf("%q, large %v", tt.options, large), func(t *testing.T) {
				z := newSharedZone(t)
				z.run("add "+a1, "add app 60 A 192.0.2.5; owner=git", "add old 60 A 192.0.2.7; owner=dhcp; lease=5", "comment www rack 7")
				serial := z.history()[0].To
				z.run("wait", "expire old")
				if large { // the journal has no diff for this load
					z.limitJournal(z.apex, record.JournalBounds{Bytes: 3000})
					z.load(200)
				} else {
					z.run("remove "+a1, "remove app 60 A 192.0.2.5; force")
				}

				z.run("add app 60 A 192.0.2.6; owner=git", "add new 60 A 192.0.2.8; owner=dhcp; lease=999")

				plan, err := z.rollback(serial, tt.options)

				require.NoError(t, err)
				assert.Equal(t, tt.want, z.content())
				assert.Equal(t, tt.others, plan.OtherOwners)
				assert.Equal(t, 1, plan.EndedLeases)
			})
		}
	}
}

// load replaces the content of the zone with count addresses.
func (z *sharedZone) load(count int) {
	id := record.LoadID{0xff, byte(z.Current().Index)}
	text := "$ORIGIN z.test.\n@" + apexData
	for i := range count {
		text += fmt.Sprintf("h%d 60 A 192.0.2.1\n", i)
	}
	c := record.Change{Ops: []record.Op{{Kind: record.OpLoadBegin, Name: z.apex, Load: id}}}
	for _, set := range storetest.RRsets(z.t, text) {
		c.Ops = append(c.Ops, record.Op{Kind: record.OpLoadAdd, Load: id, Name: set.Name, Type: set.Type, TTL: set.TTL, Data: set.Data})
	}
	c.Ops = append(c.Ops, record.Op{Kind: record.OpLoadCommit, Name: z.apex, Load: id}, record.OverrideAllOp())
	res := z.apply(c)
	require.Equal(z.t, record.OK, res.Status, "the load failed: %s", res.Reason)
}

func TestUndoOfLargeLoadKeepsLaterChanges(t *testing.T) {
	z := newSharedZone(t)
	z.limitJournal(z.apex, record.JournalBounds{Bytes: 3000})
	z.run("add "+a1+"; owner=git", "add "+a2+"; lease=999", "comment www rack 7", "add "+a3, "disable "+a3)
	before := z.content()
	z.load(200)
	load := z.history()[0]
	z.run("add zz 60 A 192.0.2.8; owner=dhcp")

	_, err := z.undo(load.Change, "force")

	require.NoError(t, err)
	assert.True(t, load.Start)
	assert.Equal(t, before+", zz 60 192.0.2.8 dhcp", z.content())
}

// The diff of such a load fits into the journal, but its reverse not into an ordinary change.
func TestUndoOfLoadThatRemovesThousandsOfOwnedRecords(t *testing.T) {
	z := newSharedZone(t)
	for part := range 4 {
		c := z.change("owner=git")
		for i := range 1000 {
			c.Ops = append(storetest.Add(t, fmt.Sprintf("h%d-%d.z.test. 60 A 192.0.2.1", part, i)), c.Ops...)
		}
		z.apply(c)
	}
	before := z.content()
	z.load(1)
	_, err := z.undo(z.history()[0].Change, "force")
	require.NoError(t, err, "the records differ")
	assert.Equal(t, before, z.content(), "the records differ")
}

func TestUndoOfLargeLoadGeneratesCurrentAddresses(t *testing.T) {
	z := newSharedZone(t)
	z.limitJournal(z.apex, record.JournalBounds{Bytes: 3000})
	z.run("add www 60 POOL 192.0.2.7 192.0.2.8")
	z.load(200)
	load := z.history()[0].Change
	z.Must(record.Observe("192.0.2.7", nil, &record.Observation{State: record.Down, By: "check"}))
	_, err := z.undo(load, "force")
	require.NoError(t, err, "undo")
	assert.Equal(t, "www 60 192.0.2.7 192.0.2.8, www 60 192.0.2.8", z.content(), "undo")
}

func TestRollbackAcrossUpgradeKeepsOwnersOfRecordsThatExistAgain(t *testing.T) {
	for options, ownership := range map[string]string{"lease=99": " leased", "owner=git": " git"} {
		z := newSharedZoneAt(t, record.AttributesLevel-1)
		z.run("add " + a1 + "; " + options)
		serial := z.history()[0].To
		z.run("remove " + a1 + "; force")
		z.RaiseLevel(record.AttributesLevel)
		z.run("add "+a1+"; "+options, "add x 60 TXT x")
		_, err := z.rollback(serial, "force")
		require.NoError(t, err, options)
		assert.Equal(t, www1+ownership, z.content(), options)
	}
}

func TestRollbackAcrossDeletionRestoresAttributes(t *testing.T) {
	z := newSharedZone(t)
	z.run("add "+a1+"; owner=git", "comment www rack 7")
	before := z.content()
	serial := z.history()[0].To
	z.Must(record.Op{Kind: record.OpZoneDelete, Name: z.apex})
	z.load(1)
	z.run("add " + a2 + "; owner=dhcp")
	_, err := z.rollback(serial, "force")
	require.NoError(t, err)
	assert.Equal(t, before, z.content())
}

func TestUndoRemovesDisabledAddressThatAPoolGenerates(t *testing.T) {
	z := newSharedZone(t)
	z.run("disable " + a1)
	change := z.history()[0].Change
	z.run("set www 60 POOL 192.0.2.1")
	_, err := z.undo(change, "")
	require.NoError(t, err)
	assert.Equal(t, www1+", "+www1, z.content())
}

func TestRollbackRestoresNoCommentWithoutItsPool(t *testing.T) {
	z := newSharedZone(t)
	z.run("set www 60 POOL 192.0.2.1; owner=git", "comment www rack 7")
	serial := z.history()[0].To
	z.run("remove www 60 POOL 192.0.2.1; owner=git")
	_, err := z.rollback(serial, "")
	require.NoError(t, err)
	assert.Empty(t, z.content())
}

func TestUndoRestoresNoCommentWithoutItsPool(t *testing.T) {
	z := newSharedZone(t)
	z.run("set www 60 POOL 192.0.2.1; lease=5", "comment www rack 7", "remove www 60 POOL 192.0.2.1")
	change := z.history()[0].Change
	z.run("wait")
	_, err := z.undo(change, "")
	require.NoError(t, err)
	assert.Empty(t, z.content())
}

func TestUndoRestoresTheCommentThatWentWithTheLastRecordOfAView(t *testing.T) {
	z := newSharedZone(t)
	z.Must(record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
	www := z.apex.Below("www")
	change := func(kind record.OpKind, address string) uint64 {
		z.apply(record.Change{Ops: []record.Op{storetest.Op(t, kind, "www.z.test.@office 60 A "+address)}})
		return z.history()[0].Change
	}
	change(record.OpAdd, "10.0.0.1")
	comment, _ := record.AnnotateOp(z.apex, www, record.TypeView, 0, []record.Comment{{Text: "rack 7"}}, nil)
	z.apply(record.Change{Ops: []record.Op{comment}})
	want := z.content()
	for _, number := range []uint64{change(record.OpAdd, "10.0.0.2"), change(record.OpRemove, "10.0.0.1")} {
		_, err := z.undo(number, "")
		require.NoError(t, err)
	}
	got := z.content()
	assert.Equal(t, want, got)
	assert.Contains(t, got, "rack 7")
}

func TestRollbackKeepsTheCommentOfAPoolThatStays(t *testing.T) {
	z := newSharedZone(t)
	z.run("add x 60 TXT x")
	serial := z.history()[0].To
	z.run("set www 60 POOL 192.0.2.1; owner=git", "comment www rack 7")
	want := z.content()
	z.run("add y 60 TXT y")
	_, err := z.rollback(serial, "")
	require.NoError(t, err)
	assert.Equal(t, want, z.content())
}

func TestLoadOwnsAddressThatReplacesAPool(t *testing.T) {
	z := newSharedZone(t)
	z.run("set www 60 POOL 192.0.2.1")
	id := record.LoadID{1}
	c := record.Change{Ops: []record.Op{{Kind: record.OpLoadBegin, Name: z.apex, Load: id}}}
	for _, set := range storetest.RRsets(t, "$ORIGIN z.test.\n@"+apexData+a1+"\n") {
		c.Ops = append(c.Ops, record.Op{Kind: record.OpLoadAdd, Load: id, Name: set.Name, Type: set.Type, TTL: set.TTL, Data: set.Data})
	}
	c.Ops = append(c.Ops, record.Op{Kind: record.OpLoadCommit, Name: z.apex, Load: id})
	c.SetWriter(record.Writer{ID: "git"})
	res := z.apply(c)
	assert.Equal(t, www1+" git", z.content(), "%v %s", res.Status, res.Reason)
}

func TestAttributesFollowTheirRecords(t *testing.T) {
	const pool, pooled = "www 60 POOL 192.0.2.1", www1 + ", " + www1 + " x, " + www1 + " x disabled"
	for _, tt := range []struct {
		rule    string
		changes []string
		want    string
	}{
		{
			"disabling keeps the claim",
			[]string{"add " + a1 + "; owner=x; lease=99", "disable " + a1 + "; owner=x"},
			www1 + " x disabled leased",
		},
		{"enabling keeps the claim", []string{"add " + a1 + "; lease=99", "disable " + a1, "add " + a1}, www1 + " leased"},
		{"the lease of a disabled record ends", []string{"add " + a1 + "; lease=5", "disable " + a1, "wait", "expire www"}, ""},
		{
			"a disabled record next to a POOL can be removed",
			[]string{"add " + a1, "disable " + a1, "add www 60 POOL 192.0.2.2", "prune " + a1},
			www2 + ", " + www2,
		},
		{"comments go with the last record", []string{"add " + a1, "comment www a", "remove " + a1}, ""},
		{"comments stay with a disabled record", []string{"add " + a1, "comment www a", "disable " + a1}, "#a, " + www1 + " disabled"},
		{
			"a pool keeps an equal disabled address",
			[]string{"add " + a1 + "; owner=x", "disable " + a1 + "; owner=x", "set " + pool},
			pooled,
		},
		{"a new TTL adopts no record", []string{"add " + a1 + "; lease=99", "ttl www 5 A 192.0.2.1; owner=x"}, "www 5 192.0.2.1 leased"},
		{
			"an override does not make an addition change the TTL of others",
			[]string{"add " + a1 + "; owner=x", "add www 5 A 192.0.2.2; force"},
			www1 + " x, " + www2,
		},
		{"comments survive a replacement", []string{"add " + a1, "comment www a", "remove " + a1 + "; add " + a2}, "#a, " + www2},
	} {
		z := newSharedZone(t)
		z.run(tt.changes...)
		assert.Equal(t, tt.want, z.content(), tt.rule)
	}
}

func TestAttributeChangesDisplaceNoTransferDiffs(t *testing.T) {
	z := newSharedZone(t)
	z.limitJournal(z.apex, record.JournalBounds{Count: 3})
	z.run("add "+a1+"; lease=99", "add "+a2)
	first := z.history()[1]
	entries := len(z.history())
	z.run("add " + a1 + "; lease=999")
	assert.Len(t, z.history(), entries, "a renewal adds no entry")

	for i := range 10 {
		z.run(fmt.Sprint("comment www ", i))
	}
	v := z.View()
	defer v.Close()

	last := z.history()[0]
	assert.Equal(t, first.To+1, last.To, "last entry")
	assert.Equal(t, 1, last.Annotated)
	assert.Len(t, last.Attributes, 2)

	_, ok := v.Journal(z.apex, first.From)
	assert.True(t, ok, "whether the first diff remains")

	plan, err := z.rollback(first.To, "")
	require.NoError(t, err)
	assert.True(t, plan.Incomplete)
}

func TestRestoreIsRefusedAfterConcurrentChangeOfItsNames(t *testing.T) {
	for concurrent, refused := range map[string]bool{
		"add other 60 A 192.0.2.9": false, "add www 60 TXT x": true, "add " + a2 + "; owner=git": true, "comment www a": true,
	} {
		z := newSharedZone(t)
		z.run("add "+a1, "set "+a2)
		_, err := z.restore("force", func(r *history.Restorer) (history.Plan, error) {
			c, _ := history.FindChange(r.View, z.history()[0].Change)
			z.run(concurrent)
			return r.UndoChange(&c)
		})
		assert.Equal(t, refused, err != nil, "%s: the restore returned %v, want a refusal: %t", concurrent, err, refused)
	}
}

// newChangeOfTwoZones returns a zone whose last change has also added www.y.test.
func newChangeOfTwoZones(t *testing.T) *sharedZone {
	z := newSharedZone(t)
	z.LoadText("$ORIGIN y.test.\n@" + apexData)
	c := z.change("add " + a1)
	c.Ops = append(c.Ops, storetest.Add(t, "www.y.test. 60 A 192.0.2.1")...)
	z.apply(c)
	return z
}

func TestUndoCoversAllZonesOfAChange(t *testing.T) {
	z := newChangeOfTwoZones(t)

	_, err := z.undo(z.history()[0].Change, "")

	require.NoError(t, err)
	v := z.View()
	defer v.Close()
	assert.NotContains(t, storetest.Dump(v, "y.test"), "www")
	assert.Empty(t, z.content())
}

func TestChangeIsNotUndoneIfOneJournalHasDroppedIt(t *testing.T) {
	z := newChangeOfTwoZones(t)
	z.limitJournal(record.MustName("y.test"), record.JournalBounds{Count: 1})
	z.Must(storetest.Add(t, "x.y.test. 60 A 192.0.2.1")...)

	_, err := z.undo(z.history()[0].Change, "")

	assert.ErrorIs(t, err, history.ErrNoChange)
	v := z.View()
	defer v.Close()
	assert.Contains(t, storetest.Dump(v, "y.test"), "www")
	assert.NotEmpty(t, z.content())
}

func TestChangeWithoutSerialIsFoundByIndexAndAuthor(t *testing.T) {
	z := newSharedZone(t)
	z.run("add www A 192.0.2.1")
	var changes []record.Change
	for i, author := range []string{"ann", "bob", "bob"} {
		c := z.change(fmt.Sprint("comment www number ", i))
		c.By = author
		c.ID = record.RequestID{0xff, byte(i)}
		changes = append(changes, c)
	}
	index := z.Apply(changes...)[0].Index
	z.run("comment www later")
	v := z.View()
	defer v.Close()
	for author, want := range map[string]string{"ann": "number 0", "bob": "", "carol": ""} {
		got := ""
		for _, e := range history.AppliedAttributeEntries(v, index, author) {
			got += e.Attributes[len(e.Attributes)-1].Comment
		}
		assert.Equal(t, want, got, "change of %s: comment %q, want %q", author, got, want)
	}
}

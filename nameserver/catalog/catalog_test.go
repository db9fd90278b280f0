package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// head is the start of each catalog, version the record of the supported version.
const (
	head    = "cat. 0 SOA invalid. invalid. %d 60 60 3600 0\ncat. 0 NS invalid.\n"
	version = `version.cat. 0 TXT "2"`
)

var primaries = []byte(`{"primaries":["192.0.2.1"]}`)

// fixture is a store with catalogs, and a Follower.
type fixture struct {
	*storetest.Store
	t        testing.TB
	follower *Follower
}

func newFixture(t testing.TB, catalogs ...string) *fixture {
	x := &fixture{Store: storetest.New(t), t: t}
	for _, c := range catalogs {
		x.Must(secondary.Create(record.MustName(c), primaries)...)
		x.Must(record.SetZoneSettingOp(record.MustName(c), record.ZoneCatalog, []byte("consumer")))
	}

	x.follower = &Follower{
		options: Options{
			View: func() View { return x.View() }, Leading: func() bool { return true }, Log: slog.New(slog.DiscardHandler),
			Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
				return x.Apply(changes...), nil
			},
		},
		loggedProblems: map[record.Name]string{}, loggedRefusals: map[record.Name]string{},
	}

	x.follower.lastStats.Store(&Stats{})
	return x
}

// settle applies changes until all zones match the catalogs.
func (x *fixture) settle() {
	x.t.Helper()
	for now, n := time.Unix(0, 0), 0; ; n++ {
		x.follower.compareAll(context.Background(), now)
		if x.follower.nextComparison.After(now) {
			return
		}
		require.NotEqual(x.t, 10, n, "the changes do not end")
	}
}

// list replaces the content of a catalog as after a transfer.
func (x *fixture) list(apex string, serial int, lines ...string) {
	x.t.Helper()
	name := record.MustName(apex)
	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: name, Type: record.ZoneSecondary})
	x.LoadText(strings.ReplaceAll(fmt.Sprintf(head, serial)+strings.Join(lines, "\n")+"\n", "cat.", apex))
	x.Must(record.SetZoneSettingOp(name, record.ZoneSecondary, primaries),
		record.SetZoneSettingOp(name, record.ZoneRefresh, []byte(`{"checked":1,"expires":9999999999}`)))
}

// zones returns all zones with their catalogs.
func (x *fixture) zones() string {
	v := x.View()
	defer v.Close()
	var out []string

	for z := range v.Zones() {
		text := z.Apex.String()
		if o, err := record.DecodeOrigin(v.ZoneSetting(z.Apex, record.ZoneOrigin)); err == nil {
			text += "=" + o.Catalog.String() + o.ID + o.Group
		} else if isConsumer(v, z.Apex) {
			continue
		}
		out = append(out, text)
	}

	slices.Sort(out)
	return strings.Join(out, " ")
}

// zoneID returns the ID of a zone's content, which changes when the zone is reset.
func (x *fixture) zoneID(apex string) uint32 {
	v := x.View()
	defer v.Close()
	z, _ := v.FindZone(record.MustName(apex))
	return z.ID
}

// publish replaces the members of the catalog "cat.", and applies all changes.
func (x *fixture) publish(serial int, members ...string) {
	x.t.Helper()
	x.list("cat.", serial, append([]string{version}, members...)...)
	x.settle()
}

// counts contains the numbers of a Status.
type counts struct{ members, zones, create, change, reset, remove, clashes int }

func (x *fixture) counts() counts {
	s := x.status()
	return counts{
		members: s.Members,
		zones:   s.Zones,
		create:  s.Create,
		change:  s.Change,
		reset:   s.Reset,
		remove:  s.Remove,
		clashes: s.Clashes,
	}
}

const (
	memberA = "x.zones.cat. 0 PTR a.test."
	memberB = "y.zones.cat. 0 PTR b.test."
)

// following returns a fixture whose catalog "cat." has these members at serial 1.
// It also has a zone of its own, and a catalog that was never transferred.
func following(t *testing.T, members ...string) *fixture {
	x := newFixture(t, "cat.", "other.")
	x.LoadText("mine.test. 60 SOA ns. h. 1 1 1 1 1\nmine.test. 60 NS ns.\n")
	x.publish(1, members...)
	return x
}

// RFC 9432 section 4.1. Unknown properties are ignored.
func TestMembersAreCreated(t *testing.T) {
	x := following(t,
		"x.zones.cat. 0 PTR A.test.", "y.zones.cat. 0 PTR b.test.", `group.y.zones.cat. 0 TXT "blue"`,
		`foo.ext.y.zones.cat. 0 TXT "z"`, `a.b.c.d.cat. 0 TXT "z"`, "coo.nobody.zones.cat. 0 PTR z.")

	assert.Equal(t, "a.test.=cat.x b.test.=cat.yblue mine.test.", x.zones())
	assert.Equal(t, counts{members: 2, zones: 2}, x.counts())
	assert.False(t, x.status().Held)
}

// RFC 9432 section 5.4.
func TestNewLabelResetsTheZone(t *testing.T) {
	x := following(t, memberA, memberB)
	a := x.zoneID("a.test.")
	b := x.zoneID("b.test.")

	x.publish(2, "z.zones.cat. 0 PTR a.test.", memberB)

	assert.Equal(t, "a.test.=cat.z b.test.=cat.y mine.test.", x.zones())
	assert.Equal(t, counts{members: 2, zones: 2}, x.counts())
	assert.NotEqual(t, a, x.zoneID("a.test."))
	assert.Equal(t, b, x.zoneID("b.test."))
	assert.Equal(t, Stats{Catalogs: 2, Broken: 1, Members: 2, Zones: 2, Created: 2, Reset: 1}, x.follower.Stats())
}

func TestNewGroupDoesNotResetTheZone(t *testing.T) {
	x := following(t, memberB, `group.y.zones.cat. 0 TXT "blue"`)
	before := x.zoneID("b.test.")

	x.publish(2, memberB, `group.y.zones.cat. 0 TXT "red"`)

	assert.Equal(t, "b.test.=cat.yred mine.test.", x.zones())
	assert.Equal(t, counts{members: 1, zones: 1}, x.counts())
	assert.Equal(t, before, x.zoneID("b.test."))
}

// RFC 9432 section 5.2.
func TestMembersDoNotReplaceExistingZones(t *testing.T) {
	x := following(t, memberA, memberB)

	x.publish(2, memberA, "m.zones.cat. 0 PTR mine.test.", "o.zones.cat. 0 PTR other.", "s.zones.cat. 0 PTR cat.", "r.zones.cat. 0 PTR .")

	assert.Equal(t, "a.test.=cat.x mine.test.", x.zones())
	assert.Equal(t, counts{members: 5, zones: 1, clashes: 4}, x.counts())
	assert.False(t, x.status().Held)
}

func TestInvalidCatalogChangesNothingUntilItIsRepaired(t *testing.T) {
	tests := []struct {
		rule, why string
		lines     []string
	}{
		{rule: "RFC 9432 4.2.1: no version", why: "no version", lines: []string{"q.zones.cat. 0 PTR q.test."}},
		{rule: "RFC 9432 4.2.1: version 1", why: "version", lines: []string{`version.cat. 0 TXT "1"`, "q.zones.cat. 0 PTR q.test."}},
		{
			rule:  "RFC 9432 4.2.1: two versions",
			why:   "version",
			lines: []string{version, `version.cat. 0 TXT "3"`, "q.zones.cat. 0 PTR q.test."},
		},
		{
			rule:  "RFC 9432 4.1: label with two names",
			why:   "2 PTR",
			lines: []string{version, "q.zones.cat. 0 PTR q.test.", "q.zones.cat. 0 PTR r.test."},
		},
		{
			rule:  "RFC 9432 4.1: name with two labels",
			why:   "twice",
			lines: []string{version, "q.zones.cat. 0 PTR q.test.", "r.zones.cat. 0 PTR Q.test."},
		},
		{
			rule:  "RFC 9432 4.3.1: two new catalogs",
			why:   "2 PTR",
			lines: []string{version, "q.zones.cat. 0 PTR q.test.", "coo.q.zones.cat. 0 PTR q.test.", "coo.q.zones.cat. 0 PTR r.test."},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			x := following(t, memberA)

			x.list("cat.", 2, tt.lines...)
			x.settle()

			assert.Equal(t, "a.test.=cat.x mine.test.", x.zones())
			assert.Equal(t, counts{zones: 1}, x.counts())
			assert.False(t, x.status().Held)
			assert.Regexp(t, "^invalid catalog: .*"+tt.why, x.status().Problem)

			x.publish(3, memberA, memberB)
			assert.Equal(t, counts{members: 2, zones: 2}, x.counts())
		})
	}
}

func TestManyRemovalsNeedAConfirmation(t *testing.T) {
	var many []string
	for i := range 3 * MaxRemovals {
		many = append(many, fmt.Sprintf("m%02d.zones.cat. 0 PTR m%02d.test.", i, i))
	}
	x := following(t, many...)
	require.Equal(t, counts{members: 30, zones: 30}, x.counts())
	full := x.zones()

	x.publish(2, "n.zones.cat. 0 PTR new.test.")
	assert.Equal(t, full+" new.test.=cat.n", x.zones())
	assert.Equal(t, counts{members: 1, zones: 31, remove: 30}, x.counts())
	assert.True(t, x.status().Held)

	x.Must(confirmFor(t, "cat.", 1))
	x.settle()
	assert.True(t, x.status().Held, "confirmed for an earlier serial")
	assert.Equal(t, 30, x.follower.Stats().Held)

	x.Must(confirmFor(t, "cat.", 2))
	x.settle()
	assert.Equal(t, "mine.test. new.test.=cat.n", x.zones())
	assert.Equal(t, Stats{Catalogs: 2, Broken: 1, Members: 1, Zones: 1, Created: 31, Removed: 30}, x.follower.Stats())
}

func TestManuallyDeletedMemberIsCreatedAgain(t *testing.T) {
	x := following(t, memberA)
	x.Must(record.DeleteZoneOp(record.MustName("a.test.")))

	x.publish(2, memberA)

	assert.Equal(t, "a.test.=cat.x mine.test.", x.zones())
	assert.Equal(t, counts{members: 1, zones: 1}, x.counts())
}

func TestMembersFollowTheTemplate(t *testing.T) {
	const template = `{"primaries":["192.0.2.9"]}`
	x := following(t, memberA)

	x.Must(record.SetZoneSettingOp(record.MustName("cat."), record.ZoneTemplate, []byte(template)))
	x.settle()

	v := x.View()
	defer v.Close()
	assert.JSONEq(t, template, string(v.ZoneSetting(record.MustName("a.test."), record.ZoneSecondary)))
}

func TestMemberThatBecamePrimaryIsNotDeleted(t *testing.T) {
	x := following(t, memberA)
	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: record.MustName("a.test."), Type: record.ZoneSecondary})

	x.publish(2)

	assert.Equal(t, "a.test. mine.test.", x.zones())
	assert.Zero(t, x.counts())
	assert.Equal(t, Stats{Catalogs: 2, Broken: 1, Created: 1}, x.follower.Stats())
}

func TestFormerCatalogIsNoLongerFollowed(t *testing.T) {
	x := following(t, memberA)
	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: record.MustName("cat."), Type: record.ZoneCatalog})

	x.publish(2)

	_, ok := x.follower.Status(record.MustName("cat."))
	assert.False(t, ok)
	assert.Contains(t, x.zones(), "a.test.")
}

// confirmFor returns the op that confirms removals for a serial.
func confirmFor(t testing.TB, apex string, serial int) record.Op {
	t.Helper()
	return record.SetZoneSettingOp(record.MustName(apex), record.ZoneConfirmed, fmt.Append(nil, serial))
}

// A zone changes its catalog only if both catalogs agree (RFC 9432 section 4.3.1).
func TestChangeOfOwnership(t *testing.T) {
	tests := []struct {
		rule, coo, label, want string
		reset                  bool
	}{
		{rule: "without coo", coo: "", label: "x", want: "a.test.=cat.x"},
		{rule: "coo for a third catalog", coo: "coo.x.zones.cat. 0 PTR third.", label: "x", want: "a.test.=cat.x"},
		{rule: "coo of another label", coo: "coo.w.zones.cat. 0 PTR new.", label: "x", want: "a.test.=cat.x"},
		{rule: "coo with the same label: the content is kept", coo: "coo.x.zones.cat. 0 PTR NEW.", label: "x", want: "a.test.=new.x"},
		{
			rule:  "coo with a new label: the zone is reset",
			coo:   "coo.x.zones.cat. 0 PTR new.",
			label: "y",
			want:  "a.test.=new.y",
			reset: true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			x := newFixture(t, "cat.", "new.")
			x.publish(1, memberA)
			before := x.zoneID("a.test.")

			x.list("cat.", 2, version, memberA, tt.coo)
			x.list("new.", 1, version, tt.label+".zones.cat. 0 PTR a.test.")
			x.settle()

			assert.Equal(t, tt.want, x.zones())
			assert.Equal(t, tt.reset, x.zoneID("a.test.") != before, "the zone is reset")

			x.publish(3)
			if strings.Contains(tt.want, "new.") {
				assert.Equal(t, tt.want, x.zones(), "after the old catalog removed the member")
			}
		})
	}
}

// If catalogs offer a zone to each other in a circle, it doesn't move endlessly. The previous
// catalog doesn't report a conflict.
func TestCircularChangeOfOwnership(t *testing.T) {
	tests := []struct {
		rule    string
		coo     map[string]string
		want    string
		clashes int
	}{
		{rule: "moved, but still listed", coo: map[string]string{"one.": "two."}, want: "a.test.=two.x", clashes: 0},
		{
			rule:    "two catalogs offer the zone to each other",
			coo:     map[string]string{"one.": "two.", "two.": "one."},
			want:    "a.test.=one.x",
			clashes: 0,
		},
		{
			rule:    "circle of three catalogs",
			coo:     map[string]string{"one.": "two.", "two.": "three.", "three.": "one."},
			want:    "a.test.=one.x",
			clashes: 1,
		},
		{
			rule:    "catalog that offers the zone to itself",
			coo:     map[string]string{"one.": "two.", "two.": "two."},
			want:    "a.test.=two.x",
			clashes: 0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			catalogs := []string{"one.", "two."}
			if tt.coo["three."] != "" {
				catalogs = append(catalogs, "three.")
			}
			x := newFixture(t, catalogs...)
			x.list("one.", 1, version, "x.zones.one. 0 PTR a.test.")
			x.settle()

			for _, c := range catalogs {
				lines := []string{version, "x.zones." + c + " 0 PTR a.test."}
				if coo := tt.coo[c]; coo != "" {
					lines = append(lines, "coo.x.zones."+c+" 0 PTR "+coo)
				}
				x.list(c, 2, lines...)
			}

			x.settle()

			s := x.follower.Stats()
			assert.Equal(t, tt.want, x.zones())
			assert.Equal(t, tt.clashes, s.Clashes)
			assert.Zero(t, s.Reset)
		})
	}
}

// A new leader continues the work, and changes based on an outdated state have no effect.
func TestNewLeaderContinues(t *testing.T) {
	x := newFixture(t, "cat.")
	x.list("cat.", 1, version, "a.zones.cat. 0 PTR a.test.", "b.zones.cat. 0 PTR b.test.", "c.zones.cat. 0 PTR c.test.")
	p := x.follower.planFor(record.MustName("cat."))
	late := p.changes()

	x.Apply(late[1]) // then the leader failed
	x.settle()
	want := "a.test.=cat.a b.test.=cat.b c.test.=cat.c"
	require.Equal(t, want, x.zones(), "after the change of leaders")
	assert.EqualValues(t, 2, x.follower.Stats().Created)

	x.list("cat.", 2, version, "b.zones.cat. 0 PTR b.test.")
	p = x.follower.planFor(record.MustName("cat."))
	x.list("cat.", 3, version, "a.zones.cat. 0 PTR a.test.", "b.zones.cat. 0 PTR b.test.", "c.zones.cat. 0 PTR c.test.")

	for _, c := range append(late, p.changes()...) {
		c.ID = record.RequestID{}
		assert.Equal(t, record.Refused, x.Apply(c)[0].Status, "outdated change")
	}
	assert.Equal(t, want, x.zones(), "outdated changes were applied")
}

// A catalog that is a member of another catalog is not followed.
func TestNestedCatalogIsIgnored(t *testing.T) {
	x := newFixture(t, "cat.")
	x.list("cat.", 1, version, "n.zones.cat. 0 PTR inner.")
	x.settle()

	x.Must(record.SetZoneSettingOp(record.MustName("inner."), record.ZoneCatalog, []byte("consumer")))

	s, ok := x.follower.Status(record.MustName("inner."))
	require.True(t, ok)
	assert.Equal(t, errNested.Error(), s.Problem)
}

// While removals wait for confirmation, zones from other catalogs must not raise the limit for
// unconfirmed removals.
func TestChangeOfOwnershipDoesNotConfirmRemovals(t *testing.T) {
	x := newFixture(t, "cat.", "new.")
	old := []string{version}
	now := []string{version}
	for i := range 200 {
		old = append(old, fmt.Sprintf("a%03d.zones.cat. 0 PTR a%03d.test.", i, i))
	}
	for i := range 20 {
		now = append(now, fmt.Sprintf("b%03d.zones.cat. 0 PTR b%03d.test.", i, i))
	}

	x.list("cat.", 1, old...)
	x.list("new.", 1, now...)
	x.settle()
	now = now[:6:6] // 15 members were removed by mistake

	for i := range 200 {
		old = append(old, fmt.Sprintf("coo.a%03d.zones.cat. 0 PTR new.", i))
		now = append(now, fmt.Sprintf("a%03d.zones.cat. 0 PTR a%03d.test.", i, i))
	}

	x.list("cat.", 2, old...)
	x.list("new.", 2, now...)
	x.settle()

	has := x.zones()
	assert.Contains(t, has, "b019.test.")
	assert.Contains(t, has, "a100.test.=new.")
}

func TestOnlyAMemberThatHidesAGuardedRecordIsSkipped(t *testing.T) {
	x := newFixture(t, "cat.")
	x.LoadText("p.test. 60 SOA ns. h. 1 1 1 1 1\np.test. 60 NS ns.\nw.kid.p.test. 60 A 192.0.2.1\n")
	parent := record.MustName("p.test.")
	guard := record.Guard{Keeps: []record.RequiredRRset{{Text: "w.kid A", Name: record.MustName("w.kid."), Types: []record.Type{1}}}}
	x.Must(record.SetZoneSettingOp(parent, record.ZoneGuard, guard.Encode()))

	x.list("cat.", 1, version, "a.zones.cat. 0 PTR a.test.", "k.zones.cat. 0 PTR kid.p.test.", "z.zones.cat. 0 PTR zzzz.test.")
	x.settle()
	s := x.status()
	assert.Equal(t, 2, s.Zones, "with the guard")
	assert.Zero(t, s.Create)
	assert.Equal(t, []string{"kid.p.test."}, s.Guarded)

	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: parent, Type: record.ZoneGuard})
	x.follower.compareAll(t.Context(), x.follower.nextComparison)
	s = x.status()
	assert.Equal(t, 3, s.Zones, "without it")
	assert.Nil(t, s.Guarded)
}

func TestExpiredCatalogChangesNoZone(t *testing.T) {
	x := newFixture(t, "cat.")
	x.publish(1, memberA)
	x.list("cat.", 2, version, memberB)
	x.Must(record.SetZoneSettingOp(record.MustName("cat."), record.ZoneRefresh, []byte(`{"checked":1,"expires":2}`)))

	x.settle()

	assert.Equal(t, "a.test.=cat.x", x.zones())
	assert.Contains(t, x.status().Problem, "has expired")
}

package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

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
		if n == 10 {
			x.t.Fatal("the changes do not end")
		}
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

// Zones are created, deleted, reset and moved to other groups according to the catalog. Other zones
// are not changed.
func TestFollowCatalog(t *testing.T) {
	const mine = "mine.test. 60 SOA ns. h. 1 1 1 1 1\nmine.test. 60 NS ns.\n"
	var many []string
	for i := range 3 * MaxRemovals {
		many = append(many, fmt.Sprintf("m%02d.zones.cat. 0 PTR m%02d.test.", i, i))
	}
	x := newFixture(t, "cat.", "other.")
	x.LoadText(mine)
	content := func(apex string) uint32 {
		v := x.View()
		defer v.Close()
		z, _ := v.FindZone(record.MustName(apex))
		return z.ID
	}
	serial := 0
	step := func(rule string, want string, status string, lines ...string) {
		t.Helper()
		serial++
		x.list("cat.", serial, lines...)
		x.settle()
		s, _ := x.follower.Status(record.MustName("cat."))
		got := fmt.Sprintf("%d/%d +%d ~%d !%d -%d held=%v clash=%d %s",
			s.Members, s.Zones, s.Create, s.Change, s.Reset, s.Remove, s.Held, s.Clashes, s.Problem)
		if has := x.zones(); (has != want && want != "") || !strings.HasPrefix(got, status) {
			t.Errorf("%s: zones %q, want %q; %s, want %s", rule, has, want, got, status)
		}
	}
	step("RFC 9432 4.1: members are created", "a.test.=cat.x b.test.=cat.yblue mine.test.", "2/2 +0 ~0 !0 -0 held=false clash=0", version,
		"x.zones.cat. 0 PTR A.test.", "y.zones.cat. 0 PTR b.test.", `group.y.zones.cat. 0 TXT "blue"`,
		`foo.ext.y.zones.cat. 0 TXT "z"`, `a.b.c.d.cat. 0 TXT "z"`, "coo.nobody.zones.cat. 0 PTR z.")
	a := content("a.test.")
	b := content("b.test.")
	step("RFC 9432 5.4: a new label resets the zone", "a.test.=cat.z b.test.=cat.yblue mine.test.", "2/2 +0",
		version, "z.zones.cat. 0 PTR a.test.", "y.zones.cat. 0 PTR b.test.", `group.y.zones.cat. 0 TXT "blue"`)
	if content("a.test.") == a || content("b.test.") != b {
		t.Error("a.test was not recreated, or b.test was")
	}
	step("a new group does not reset the zone", "a.test.=cat.z b.test.=cat.yred mine.test.", "2/2 +0", version,
		"z.zones.cat. 0 PTR a.test.", "y.zones.cat. 0 PTR b.test.", `group.y.zones.cat. 0 TXT "red"`)
	if content("b.test.") != b {
		t.Error("b.test was recreated")
	}
	step("RFC 9432 5.2: existing zones are kept", "a.test.=cat.z mine.test.", "5/1 +0 ~0 !0 -0 held=false clash=4",
		version, "z.zones.cat. 0 PTR a.test.", "m.zones.cat. 0 PTR mine.test.", "o.zones.cat. 0 PTR other.",
		"s.zones.cat. 0 PTR cat.", "r.zones.cat. 0 PTR .")
	for _, tt := range []struct {
		rule, why string
		lines     []string
	}{
		{"RFC 9432 4.2.1: no version", "no version", []string{"q.zones.cat. 0 PTR q.test."}},
		{"RFC 9432 4.2.1: version 1", "version", []string{`version.cat. 0 TXT "1"`, "q.zones.cat. 0 PTR q.test."}},
		{"RFC 9432 4.2.1: two versions", "version", []string{version, `version.cat. 0 TXT "3"`, "q.zones.cat. 0 PTR q.test."}},
		{"RFC 9432 4.1: label with two names", "2 PTR", []string{version, "q.zones.cat. 0 PTR q.test.", "q.zones.cat. 0 PTR r.test."}},
		{"RFC 9432 4.1: name with two labels", "twice", []string{version, "q.zones.cat. 0 PTR q.test.", "r.zones.cat. 0 PTR Q.test."}},
		{
			"RFC 9432 4.3.1: two new catalogs", "2 PTR",
			[]string{version, "q.zones.cat. 0 PTR q.test.", "coo.q.zones.cat. 0 PTR q.test.", "coo.q.zones.cat. 0 PTR r.test."},
		},
	} {
		step(tt.rule, "a.test.=cat.z mine.test.", "0/1 +0 ~0 !0 -0 held=false clash=0 invalid catalog: ", tt.lines...)
		if s, _ := x.follower.Status(record.MustName("cat.")); !strings.Contains(s.Problem, tt.why) {
			t.Errorf("%s: the problem is %q, want %q", tt.rule, s.Problem, tt.why)
		}
	}
	step("many zones are created", "", "31/31 +0", append(many, version, "z.zones.cat. 0 PTR a.test.")...)
	full := x.zones()
	step("many removals need a confirmation", full+" new.test.=cat.n", "1/32 +0 ~0 !0 -31 held=true", version,
		"n.zones.cat. 0 PTR new.test.")
	x.Must(confirmFor(t, "cat.", serial-1))
	x.settle()
	if s, _ := x.follower.Status(record.MustName("cat.")); !s.Held || x.follower.Stats().Held != 31 {
		t.Errorf("confirmed for an earlier serial: %+v %+v", s, x.follower.Stats())
	}
	x.Must(confirmFor(t, "cat.", serial))
	x.settle()
	if has := x.zones(); has != "mine.test. new.test.=cat.n" {
		t.Errorf("confirmed: %q", has)
	}
	x.Must(record.Op{Kind: record.OpZoneDelete, Owner: record.MustName("new.test.")})
	step("a manually deleted zone is created again", "mine.test. new.test.=cat.n", "1/1", version, "n.zones.cat. 0 PTR new.test.")
	x.Must(record.SetZoneSettingOp(record.MustName("cat."), record.ZoneTemplate, []byte(`{"primaries":["192.0.2.9"]}`)))
	x.settle()
	v := x.View()
	if got := string(v.ZoneSetting(record.MustName("new.test."), record.ZoneSecondary)); got != `{"primaries":["192.0.2.9"]}` {
		t.Errorf("new template: %s", got)
	}
	v.Close()
	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: record.MustName("new.test."), Type: record.ZoneSecondary})
	step("a member that became a primary zone is not deleted", "mine.test. new.test.", "0/0 +0", version)
	if got, want := x.follower.Stats(), (Stats{Catalogs: 2, Broken: 1, Created: 34, Reset: 1, Removed: 32}); got != want {
		t.Errorf("statistics: %+v, want %+v", got, want)
	}
	step("last version before the role is removed", "k.test.=cat.k mine.test. new.test.", "1/1", version, "k.zones.cat. 0 PTR k.test.")
	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: record.MustName("cat."), Type: record.ZoneCatalog})
	x.list("cat.", serial+1, version)
	x.settle()
	if _, ok := x.follower.Status(record.MustName("cat.")); ok || !strings.Contains(x.zones(), "k.test.") {
		t.Errorf("role removed: %v, %q", ok, x.zones())
	}
}

// confirmFor returns the op that confirms removals for a serial.
func confirmFor(t testing.TB, apex string, serial int) record.Op {
	t.Helper()
	return record.SetZoneSettingOp(record.MustName(apex), record.ZoneConfirmed, fmt.Append(nil, serial))
}

// A zone changes its catalog only if both catalogs agree (RFC 9432 section 4.3.1).
func TestChangeOfOwnership(t *testing.T) {
	const old = "x.zones.cat. 0 PTR a.test."
	for _, tt := range []struct {
		rule, coo, label, want string
		reset                  bool
	}{
		{"without coo", "", "x", "a.test.=cat.x", false},
		{"coo for a third catalog", "coo.x.zones.cat. 0 PTR third.", "x", "a.test.=cat.x", false},
		{"coo of another label", "coo.w.zones.cat. 0 PTR new.", "x", "a.test.=cat.x", false},
		{"coo with the same label: the content is kept", "coo.x.zones.cat. 0 PTR NEW.", "x", "a.test.=new.x", false},
		{"coo with a new label: the zone is reset", "coo.x.zones.cat. 0 PTR new.", "y", "a.test.=new.y", true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			x := newFixture(t, "cat.", "new.")
			x.list("cat.", 1, version, old)
			x.settle()
			v := x.View()
			before, _ := v.FindZone(record.MustName("a.test."))
			v.Close()
			x.list("cat.", 2, version, old, tt.coo)
			x.list("new.", 1, version, tt.label+".zones.cat. 0 PTR a.test.")
			x.settle()
			v = x.View()
			after, _ := v.FindZone(record.MustName("a.test."))
			v.Close()
			if got := x.zones(); got != tt.want || (after.ID != before.ID) != tt.reset {
				t.Errorf("%q, want %q; recreated: %v, want %v", got, tt.want, after.ID != before.ID, tt.reset)
			}
			x.list("cat.", 3, version) // the old catalog removes the member; the zone is kept
			x.settle()
			if got := x.zones(); strings.Contains(tt.want, "new.") && got != tt.want {
				t.Errorf("after the old catalog removed the member: %q", got)
			}
		})
	}
}

// If catalogs offer a zone to each other in a circle, it doesn't move endlessly. The previous
// catalog doesn't report a conflict.
func TestCircularChangeOfOwnership(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		coo     map[string]string
		want    string
		clashes int
	}{
		{"moved, but still listed", map[string]string{"one.": "two."}, "a.test.=two.x", 0},
		{"two catalogs offer the zone to each other", map[string]string{"one.": "two.", "two.": "one."}, "a.test.=one.x", 0},
		{"circle of three catalogs", map[string]string{"one.": "two.", "two.": "three.", "three.": "one."}, "a.test.=one.x", 1},
		{"catalog that offers the zone to itself", map[string]string{"one.": "two.", "two.": "two."}, "a.test.=two.x", 0},
	} {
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
			if got, s := x.zones(), x.follower.Stats(); got != tt.want || s.Clashes != tt.clashes || s.Reset > 0 {
				t.Errorf("%q, want %q; statistics %+v", got, tt.want, s)
			}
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
	if got := x.zones(); got != want {
		t.Fatalf("after the change of leaders: %q", got)
	}
	if existing := x.follower.Stats().Created; existing != 2 {
		t.Errorf("the new leader created %d zones", existing)
	}
	x.list("cat.", 2, version, "b.zones.cat. 0 PTR b.test.")
	p = x.follower.planFor(record.MustName("cat."))
	x.list("cat.", 3, version, "a.zones.cat. 0 PTR a.test.", "b.zones.cat. 0 PTR b.test.", "c.zones.cat. 0 PTR c.test.")
	for _, c := range append(late, p.changes()...) {
		c.ID = record.RequestID{}
		if res := x.Apply(c)[0]; res.Status != record.Refused {
			t.Errorf("outdated change: %v", res.Status)
		}
	}
	if got := x.zones(); got != want {
		t.Errorf("outdated changes were applied: %q", got)
	}
}

// A catalog that is a member of another catalog is not followed.
func TestNestedCatalogIsIgnored(t *testing.T) {
	x := newFixture(t, "cat.")
	x.list("cat.", 1, version, "n.zones.cat. 0 PTR inner.")
	x.settle()
	x.Must(record.SetZoneSettingOp(record.MustName("inner."), record.ZoneCatalog, []byte("consumer")))
	s, ok := x.follower.Status(record.MustName("inner."))
	if !ok || s.Problem != errNested.Error() {
		t.Errorf("found: %v, status %+v; want the problem %q", ok, s, errNested)
	}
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
	if has := x.zones(); !strings.Contains(has, "b019.test.") || !strings.Contains(has, "a100.test.=new.") {
		t.Errorf("the zones are %s", has)
	}
}

func TestOnlyAMemberThatHidesAGuardedRecordIsSkipped(t *testing.T) {
	x := newFixture(t, "cat.")
	x.LoadText("p.test. 60 SOA ns. h. 1 1 1 1 1\np.test. 60 NS ns.\nw.kid.p.test. 60 A 192.0.2.1\n")
	parent := record.MustName("p.test.")
	guard := record.Guard{Keeps: []record.RequiredRRset{{Text: "w.kid A", Name: record.MustName("w.kid."), Types: []record.Type{1}}}}
	x.Must(record.SetZoneSettingOp(parent, record.ZoneGuard, guard.Encode()))
	x.list("cat.", 1, version, "a.zones.cat. 0 PTR a.test.", "k.zones.cat. 0 PTR kid.p.test.", "z.zones.cat. 0 PTR zzzz.test.")
	x.settle()
	s, _ := x.follower.Status(record.MustName("cat."))
	if s.Zones != 2 || s.Create != 0 || !slices.Equal(s.Guarded, []string{"kid.p.test."}) {
		t.Errorf("with the guard: zones %q, %+v", x.zones(), s)
	}
	x.Must(record.Op{Kind: record.OpZoneSetting, Owner: parent, Type: record.ZoneGuard})
	x.follower.compareAll(t.Context(), x.follower.nextComparison)
	if s, _ := x.follower.Status(record.MustName("cat.")); s.Zones != 3 || s.Guarded != nil {
		t.Errorf("without it: zones %q, %+v", x.zones(), s)
	}
}

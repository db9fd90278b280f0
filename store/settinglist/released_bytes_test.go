package settinglist_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/storetest"
)

// recorder applies changes to a store, and records their content and their lines in the audit log.
type recorder struct {
	t     *testing.T
	store *storetest.Store
	audit *audit.Log
	out   *bytes.Buffer
}

func newRecorder(t *testing.T, out *bytes.Buffer) *recorder {
	onlyWhat := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key != "what" {
			return slog.Attr{}
		}
		return a
	}

	log, err := audit.Open("0", "", slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{ReplaceAttr: onlyWhat})))
	require.NoError(t, err)
	return &recorder{t: t, store: storetest.NewAt(t, record.Level14), audit: log, out: out}
}

func (r *recorder) propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results := r.store.Apply(changes...)
	r.audit.LogChanges(ctx, changes, results, nil)

	for i, c := range changes {
		fmt.Fprintf(r.out, "\t%v\n", results[i].Status)
		for _, pre := range c.Pre {
			fmt.Fprintf(r.out, "\tif  %#04x %x\n", uint16(pre.Type), pre.Data)
		}

		for _, op := range c.Ops {
			format := "\tset %#04x %s\n"
			if op.Type < record.SettingKeys {
				format = "\tset %#04x %x\n"
			}
			fmt.Fprintf(r.out, format, uint16(op.Type), op.Data)
		}
	}

	return results, nil
}

// must fails the test if the last result of a call is an error.
func (r *recorder) must(results ...any) {
	r.t.Helper()
	err, _ := results[len(results)-1].(error)
	require.NoError(r.t, err)
}

// apply proposes a change that was built from view.
func (r *recorder) apply(c record.Change, err error) {
	r.t.Helper()
	r.must(err)
	if len(c.Ops) == 0 {
		r.out.WriteString("no change\n")
		return
	}
	r.must(r.propose(r.t.Context(), []record.Change{c}))
}

func (r *recorder) view() *store.View {
	view := r.store.View()
	r.t.Cleanup(view.Close)
	return view
}

func (r *recorder) editCredentials() {
	ctx := r.t.Context()
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s := &tokens.Store{View: func() tokens.Reader { return r.store.View() }, Propose: r.propose, Now: func() time.Time { return now }}

	r.must(s.Add(ctx, "a", callers.Admin, 0))
	r.must(s.Add(ctx, "b", callers.Rules, time.Hour))
	r.must(s.Remove(ctx, "a"))
	r.must(s.Add(ctx, "c", callers.Read, 0))
	r.must(s.Remove(ctx, "b"))

	users := tokens.NewUserStore(s)
	r.must(users.Add(ctx, "alice", callers.Admin))
	r.must(users.Add(ctx, "bob", callers.Read))
	r.must(users.SetRole(ctx, "bob", callers.Rules))
	r.must(users.Remove(ctx, "alice"))
	r.must(users.Reset(ctx, "bob"))
	r.must(users.Add(ctx, "carol", callers.Read))

	sessions := tokens.NewSessionList(s)
	start := func(id string, life time.Duration) {
		session := &tokens.Session{Kind: tokens.ByPassword, Name: "bob", Until: now.Add(life), Started: now.UnixNano()}
		r.must(sessions.Add(ctx, tokens.ListedSession{ID: id, Until: session.Until, Session: session}))
		now = now.Add(time.Second)
	}

	start("expires", 2*time.Second)
	start("ends", time.Hour)
	r.must(sessions.End(ctx, "ends", now.Add(time.Hour)))
	start("reuses", time.Hour)

	// Of the sessions up to the limit, only the last one is recorded.
	recorded := r.out.Len()
	for i := range tokens.MaxIdentitySessions - 2 {
		start(fmt.Sprint(i), time.Hour)
	}
	r.out.Truncate(recorded)
	start("merges", time.Hour)

	for _, pre := range []record.Precondition{
		s.Unchanged("c"), s.Unchanged("b"), users.Unchanged("bob"), users.Unchanged("alice"),
		sessions.Unchanged("0"), sessions.Unchanged("x"),
	} {
		fmt.Fprintf(r.out, "unchanged %#04x %q\n", uint16(pre.Type), pre.Data)
	}
}

func (r *recorder) editAccess(names ...string) {
	ctx := r.t.Context()
	path := filepath.Join(r.t.TempDir(), "secret")
	r.must(access.Init(path))
	e := &access.Editor{Secret: access.NewSecret(path), View: func() access.View { return r.store.View() }, Propose: r.propose}

	key := func(name string) *tsig.Key {
		k := &tsig.Key{Name: record.MustName(name), Secret: bytes.Repeat([]byte{1}, 32)}
		k.Algorithm, k.MinMAC, _ = tsig.ParseAlgorithm("hmac-sha256")
		return k
	}

	rule := func(name string) access.Rule {
		return access.Rule{Zone: record.MustName(name), Key: record.MustName(names[0]), Allow: access.Update}
	}

	for _, name := range names {
		r.must(e.AddKey(ctx, key(name)))
		r.must(e.AddRule(ctx, rule(name)))
	}

	r.must(e.RemoveKey(ctx, record.MustName(names[1])))
	r.must(e.ReplaceKey(ctx, key(names[2])))
	r.must(e.AddKey(ctx, key("Reuses.")))
	r.must(e.RemoveRule(ctx, 2))

	shared := rule("shared.")
	shared.Own = true
	shared.Shared = true
	shared.Types = []record.Type{257}
	r.must(e.AddRule(ctx, shared))
	r.must(e.RemoveRule(ctx, 1))

	all := func(*access.Rule) bool { return true }
	r.apply(access.Replace(r.view(), all, []access.Rule{rule("x."), shared, rule("y."), rule("z.")}))
	r.apply(access.Replace(r.view(), all, []access.Rule{rule("x."), shared, rule("y."), rule("z.")}))
	r.apply(access.Replace(r.view(), func(r *access.Rule) bool { return r.ID > 2 }, []access.Rule{rule(names[2])}))
}

func (r *recorder) editTemplatesAndViews(names ...string) {
	prefix := func(i int) netip.Prefix { return netip.MustParsePrefix(fmt.Sprintf("10.%d.0.0/16", i)) }
	for i, name := range names {
		r.apply(zoneconfig.SetTemplate(r.view(), zoneconfig.Template{Name: name, Records: "www A 192.0.2.1"}))
		r.apply(zoneconfig.SetClientView(r.view(), record.ClientView{Name: name, Prefixes: []netip.Prefix{prefix(i)}}))
	}

	r.apply(zoneconfig.RemoveTemplate(r.view(), names[0]))
	r.apply(zoneconfig.SetTemplate(r.view(), zoneconfig.Template{Name: names[1], Settings: map[string]string{"serial": "unixtime"}}))
	r.apply(zoneconfig.SetTemplate(r.view(), zoneconfig.Template{Name: "Zürich"}))
	r.apply(zoneconfig.RemoveClientView(r.view(), names[0]))
	r.apply(zoneconfig.SetClientView(r.view(), record.ClientView{Name: names[1], Continents: []string{"eu"}}))
	r.apply(zoneconfig.SetClientViewOfPrefix(r.view(), prefix(2), "from-"+names[2]))
	r.apply(zoneconfig.SetClientViewOfPrefix(r.view(), prefix(9), ""))
	r.apply(zoneconfig.SetGeoIP(r.view(), nil, []byte("map")))
	r.apply(zoneconfig.SetGeoIP(r.view(), []byte("map"), nil))
}

func (r *recorder) restore(saved *store.View) {
	restoreList := func(first record.Setting, onlyMissing bool) {
		plan := settinglist.KindOf(first).PlanRestore(r.view(), saved, onlyMissing)
		r.must(errors.Join(plan.Errors...))
		if len(plan.Changes) == 0 {
			r.apply(record.Change{}, nil)
		}
		for _, c := range plan.Changes {
			r.apply(c, nil)
		}
	}

	for _, onlyMissing := range []bool{true, false, false} {
		restoreList(record.SettingView, onlyMissing)
	}
	restoreList(record.SettingTemplate, false)

	for _, exact := range []bool{false, true} {
		never := func(record.Name) bool { return false }
		plan, err := access.PlanRestore(r.view(), saved, access.RestoreOptions{Exact: exact, IsPending: never})
		r.must(err)
		r.must(r.propose(r.t.Context(), plan.Changes))
	}
}

// Nodes of several releases edit the same lists during an upgrade, so the changes must never differ
// from testdata/changes.txt. Do not regenerate that file.
func TestChangesKeepTheirBytes(t *testing.T) {
	var out bytes.Buffer
	first := newRecorder(t, &out)
	second := newRecorder(t, &out)

	cryptotest.SetGlobalRandom(t, 1) // after opening the stores, which draws names for temporary files
	first.editCredentials()
	first.editAccess("a.", "b.", "c.")
	first.editTemplatesAndViews("a", "b", "c")

	// The second store gets other content, and only its restore is recorded.
	recorded := out.Len()
	second.editAccess("d.", "a.", "e.", "f.")
	second.editTemplatesAndViews("d", "c", "e", "f")
	out.Truncate(recorded)
	second.restore(first.view())

	want, err := os.ReadFile("testdata/changes.txt")
	require.NoError(t, err)
	assert.Equal(t, string(want), out.String())
}

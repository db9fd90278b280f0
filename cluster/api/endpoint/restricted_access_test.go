package endpoint

import (
	"cmp"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	one  = "a 60 A 192.0.2.1"
	two  = "a 60 A 192.0.2.2"
	mine = " +owner=token:t"
)

// restrictedCall stores an access rule for updates, by default of the token t in zonetest.Apex, and
// returns a request with the token t.
func restrictedCall(t *testing.T, st *zonetest.Store, rule access.Rule) *Call {
	t.Helper()
	rule.Zone = cmp.Or(rule.Zone, zonetest.Apex)
	rule.Token = cmp.Or(rule.Token, "t")
	rule.Allow = access.Update
	change, err := access.Replace(st.State(), func(*access.Rule) bool { return true }, []access.Rule{rule})
	if err != nil {
		t.Fatal(err)
	}
	st.Commit(change)

	server, err := admin.New(admin.Options{Proposer: st, Reader: func() store.Reader { return st.View() }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	return &Call{
		Env: NewEnv(&Options{Admin: server}), R: httptest.NewRequest(http.MethodPost, "/", nil),
		Caller: operator.Caller{Role: callers.Rules, Token: "t"},
	}
}

// responseStatus returns the status of the response to the result of a handler.
func responseStatus(t *testing.T, err error) int {
	t.Helper()
	e := &Error{Status: http.StatusOK}
	if err != nil && !errors.As(err, &e) {
		t.Fatal(err)
	}
	return e.Status
}

func TestRestrictedViewHidesOtherRecords(t *testing.T) {
	own := access.Rule{Own: true}
	for _, tt := range []struct {
		rule          string
		access        access.Rule
		records, want string
	}{
		{"any rule shows the whole zone", access.Rule{Types: []record.Type{record.TypeTXT}}, one, one},
		{"a rule of another token", access.Rule{Token: "u"}, one, "no zone"},
		{"a rule for the parent zone", access.Rule{Zone: record.MustName("test.")}, one, "no zone"},
		{"unowned records", own, one + mine + "; " + two, one + mine},
		{"records of others", own, one + " +owner=git", ""},
		{"comments of an own RRset", own, one + mine + " +comment=x", one + mine + " +comment=x"},
		{"comments of a shared RRset", own, one + mine + " +comment=x; " + two, one + mine},
		{"own disabled records", own, one + mine + " +disabled", one + mine + " +disabled"},
		{"other disabled records", own, one + mine + " +comment=x; " + two + " +disabled", one + mine},
		{"addresses of an own pool", own, "a 60 POOL 192.0.2.1" + mine, one + "; a 60 POOL 192.0.2.1" + mine},
		{"addresses of another pool", own, "a 60 POOL 192.0.2.1", ""},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, tt.records)
			c := restrictedCall(t, st, tt.access)
			if got := zonetest.Records(c.Restrict(st.State())); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestRestrictedViewHidesOtherHistory(t *testing.T) {
	st := zonetest.New(t, one+mine+"; "+two)
	all := len(slices.Collect(st.State().Recent("")))
	for _, tt := range []struct {
		access access.Rule
		want   int
	}{{access.Rule{}, all}, {access.Rule{Own: true}, 1}, {access.Rule{Token: "u"}, 0}} {
		c := restrictedCall(t, st, tt.access)
		if got := slices.Collect(c.Restrict(st.State()).Recent("")); len(got) != tt.want {
			t.Errorf("%+v: %d of %d changes, want %d", tt.access, len(got), all, tt.want)
		}
	}
}

func TestAccessRulesMustAllowTheWholeChange(t *testing.T) {
	add := func(text string, more ...record.Op) record.Change {
		change := zonetest.Change(t, record.OpAdd, text)
		change.Ops = append(change.Ops, more...)
		return change
	}
	name := record.MustName("a.z.test.")
	zone := access.Rule{}
	own := access.Rule{Own: true}
	subtree := access.Rule{Match: access.MatchSubtree, Name: name}
	conditional := add(one)
	conditional.Pre = []record.Precondition{{Kind: record.PreSerialIs, Name: record.MustName("hidden.test.")}}
	st := zonetest.New(t, "")
	st.LoadText(strings.Replace(zonetest.Header, "z.test.", "hidden.test.", 1))
	for _, tt := range []struct {
		rule   string
		access access.Rule
		change record.Change
		want   int
	}{
		{"a name of the rule", subtree, add("b.a 60 TXT t"), 200},
		{"a second op outside the rule", subtree, add(one, zonetest.Op(t, record.OpAdd, "b 60 TXT t")), 403},
		{"another type", access.Rule{Types: []record.Type{record.TypeTXT}}, add(one), 403},
		{"a pool needs its own rule", zone, add("a 60 POOL 192.0.2.1"), 403},
		{"all types of a name", zone, add(one, record.Op{Kind: record.OpRemoveName, Name: name}), 403},
		{"the zone itself", zone, add(one, record.Op{Kind: record.OpZoneDelete, Name: zonetest.Apex}), 403},
		{"an override", zone, add(one, operator.ChangeOptions{Force: true}.Ops()...), 403},
		{"a hidden zone does not exist", zone, add(one, storetest.Add(t, "hidden.test. 60 TXT t")...), 404},
		{"a precondition on a hidden zone", zone, conditional, 404},
		{"the caller as the owner", own, add(one + mine), 200},
		{"another owner", own, add(one + " +owner=git"), 403},
	} {
		if err := restrictedCall(t, st, tt.access).checkPermission(&tt.change); responseStatus(t, err) != tt.want {
			t.Errorf("%s: %v, want status %d", tt.rule, err, tt.want)
		}
	}
}

func TestPermissionEndsWithItsAccessRule(t *testing.T) {
	st := zonetest.New(t, "")
	change := zonetest.Change(t, record.OpAdd, one)
	if err := restrictedCall(t, st, access.Rule{}).checkPermission(&change); err != nil {
		t.Fatal(err)
	}
	restrictedCall(t, st, access.Rule{Token: "u"})
	if res := st.Try(change); res.Cause != record.CauseSetting {
		t.Errorf("got %+v", res)
	}
}

func TestLimitedCallerComparesAndRemovesOnlyItsRecords(t *testing.T) {
	const both = one + mine + "; " + two
	for expected, want := range map[string]string{one: two, two: both} {
		st := zonetest.New(t, both)
		op := zonetest.Op(t, record.OpAdd, expected)
		change := record.Change{
			Pre: []record.Precondition{{Kind: record.PreRRsetEquals, Name: op.Name, Type: op.Type, Data: op.Data}},
			Ops: []record.Op{{Kind: record.OpRemoveRRset, Name: op.Name, Type: op.Type}},
		}
		if err := restrictedCall(t, st, access.Rule{Own: true}).checkPermission(&change); err != nil {
			t.Fatal(err)
		}
		res := st.Try(change)
		if got := zonetest.Records(st.State()); got != want {
			t.Errorf("expecting %q: got %q (%s), want %q", expected, got, res.Reason, want)
		}
	}
}

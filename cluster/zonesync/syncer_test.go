package zonesync

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

const (
	one = "a 60 A 192.0.2.1"
	two = "a 60 A 192.0.2.2"
	git = " +owner=git"
	k8s = " +owner=k8s"
)

// planFor compares the lines of a file with a store, as the owner git.
func planFor(t *testing.T, st *zonetest.Store, lines string) (*Syncer, *Plan) {
	t.Helper()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		view := st.View()
		defer view.Close()
		WriteState(w, view, operator.Caller{}, []record.Name{zonetest.Apex})
	}))
	t.Cleanup(node.Close)
	s := &Syncer{Node: client.New(node.Listener.Addr().String()), Options: operator.ChangeOptions{Owner: "git"}}
	t.Cleanup(func() { s.Node.Close() })
	path := filepath.Join(t.TempDir(), "z.test.zone")
	if err := os.WriteFile(path, []byte(zonetest.Header+lines+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	plan, err := s.Plan(t.Context(), []zoneload.Source{{Path: path}})
	if err != nil {
		t.Fatal(err)
	}
	return s, plan
}

func TestSyncChangesOnlyManagedRecords(t *testing.T) {
	const alias = "a 60 CNAME b.test."
	for _, tt := range []struct{ rule, records, file, want, printed string }{
		{"equal records", one + git, one, one + git, "1 zone in sync"},
		{"a new record", "", one, one + git, "1 record to add"},
		{"a missing line", one + git, "", "", "1 record to remove"},
		{"other data", one + git, two, two + git, "1 record to add, 1 record to remove"},
		{"another TTL", one + git, "a 30 A 192.0.2.1", "a 30 A 192.0.2.1" + git, "TTL was 60"},
		{"an unowned record is adopted", one, one, one + git, "1 record to adopt"},
		{"adoption next to an addition", one, one + "\n" + two, one + git + "; " + two + git, "to add, 1 record to adopt"},
		{"an unowned record stays", one, two, one + "; " + two + git, "is not in the file, and stays"},
		{"a leased record stays", one + git + " +lease", "", one + git + " +lease", "in sync"},
		{"a line ends a lease", one + git + " +lease", one, one + git, "loses its lease"},
		{"records of others are not adopted", one + k8s, one, one + k8s, "not managed: 1 record"},
		{"records of others keep their TTL", one + k8s, "a 30 A 192.0.2.2", one + k8s + "; " + two + git, "keeps the TTL 60"},
		{"a CNAME replaces managed records", one + git, alias, alias + git, "1 record to remove"},
		{"a conflict skips the name", one + k8s + "; " + two + git, alias, one + k8s + "; " + two + git, "1 conflict"},
		{"a disabled record stays so", one + " +disabled", one, one + " +disabled", "is disabled"},
		{"a marked line adds nothing", "", "; owner=k8s\n" + one, "", "skipped: 1 line"},
		{"a marked line removes nothing", one + git, "; owner=k8s for 192.0.2.1\n" + one, one + git, "skipped: 1 line"},
		{"a mark on a managed RRset is a comment", one + git, "; owner=k8s\n" + two, two + git, "1 record to add"},
	} {
		for _, asLoad := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/load=%t", tt.rule, asLoad), func(t *testing.T) {
				st := zonetest.New(t, tt.records)
				s, plan := planFor(t, st, tt.file)
				var printed strings.Builder
				if err := plan.Print(&printed); err != nil || !strings.Contains(printed.String(), tt.printed) {
					t.Errorf("the plan lacks %q (%v):\n%s", tt.printed, err, &printed)
				}
				updates, err := s.prepare(t.Context(), plan)
				if err != nil {
					t.Fatal(err)
				}
				for _, u := range updates {
					u.tooManySignatures = asLoad
					propose(t.Context(), draft.Sender{Proposer: st}, []*update{u})
					if result := u.outcome(); result.Status != "OK" {
						t.Errorf("result %+v", result)
					}
				}
				if got := zonetest.Records(st.State()); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
				if pending, err := s.Verify(t.Context(), plan); pending || err != nil {
					t.Errorf("the applied plan is pending: %t, %v", pending, err)
				}
			})
		}
	}
}

func TestPlanIsBoundToManagedRecordsAndChangeToWholeRRsets(t *testing.T) {
	for _, tt := range []struct {
		rule, concurrent   string
		isStale, isRefused bool
	}{
		{"another name", "b 60 A 192.0.2.3" + git, false, false},
		{"another type", "a 60 TXT t" + git, false, false},
		{"a record of another owner", "a 60 A 192.0.2.3" + k8s, false, true},
		{"a managed record", "a 60 A 192.0.2.3" + git, true, true},
		{"another owner has the planned record", two + k8s, true, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, one+git)
			s, plan := planFor(t, st, two)
			updates, err := s.prepare(t.Context(), plan)
			if err != nil {
				t.Fatal(err)
			}
			st.Add(tt.concurrent)
			if pending, err := s.Verify(t.Context(), plan); errors.As(err, new(StaleError)) != tt.isStale || pending == tt.isStale {
				t.Errorf("pending: %t, error: %v", pending, err)
			}
			propose(t.Context(), draft.Sender{Proposer: st}, updates)
			if result := updates[0].outcome(); (result.Status == StatusError) != tt.isRefused {
				t.Errorf("result %+v", result)
			}
		})
	}
}

func TestSyncAsLoadAcceptsLenientlyStoredRecordsOfOthers(t *testing.T) {
	st := zonetest.New(t, "c 60 CNAME b.test.")
	st.Must(record.AddOp(zonetest.Apex, record.MustName("c.z.test"), record.TypeA, 60, []byte{192, 0, 2, 3}).WithFlags(record.OpLenient))
	s, plan := planFor(t, st, one)
	updates, err := s.prepare(t.Context(), plan)
	if err != nil {
		t.Fatal(err)
	}

	updates[0].tooManySignatures = true
	propose(t.Context(), draft.Sender{Proposer: st}, updates)
	if result := updates[0].outcome(); result.Status != "OK" {
		t.Errorf("result %+v", result)
	}
}

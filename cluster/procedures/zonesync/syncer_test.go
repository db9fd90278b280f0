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

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	one = "a 60 A 192.0.2.1"
	two = "a 60 A 192.0.2.2"
	git = " +owner=git"
	k8s = " +owner=k8s"

	asDump = "; zone z.test., serial 1\n"
)

// planFor compares the lines of a file with a store, as the owner git.
func planFor(t *testing.T, st *zonetest.Store, lines string) (*Syncer, *Plan) {
	t.Helper()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		view := st.View()
		defer view.Close()
		WriteState(w, view, operator.Caller{}, []record.Name{zonetest.Apex}, nil)
	}))
	t.Cleanup(node.Close)
	s := &Syncer{Node: client.New(node.Listener.Addr().String()), Options: operator.ChangeOptions{Owner: "git"}}
	t.Cleanup(func() { s.Node.Close() })
	path := filepath.Join(t.TempDir(), "z.test.zone")
	require.NoError(t, os.WriteFile(path, []byte(zonetest.Header+lines+"\n"), 0o600))
	plan, err := s.Plan(t.Context(), []zoneload.Source{{Path: path}})
	require.NoError(t, err)
	return s, plan
}

func TestSyncChangesOnlyManagedRecords(t *testing.T) {
	const alias = "a 60 CNAME b.test."
	tests := []struct{ rule, records, file, want, printed string }{
		{rule: "equal records", records: one + git, file: one, want: one + git, printed: "1 zone in sync"},
		{rule: "a new record", records: "", file: one, want: one + git, printed: "1 record to add"},
		{rule: "a missing line", records: one + git, want: "", printed: "1 record to remove"},
		{rule: "other data", records: one + git, file: two, want: two + git, printed: "1 record to add, 1 record to remove"},
		{rule: "another TTL", records: one + git, file: "a 30 A 192.0.2.1", want: "a 30 A 192.0.2.1" + git, printed: "TTL was 60"},
		{rule: "an unowned record is adopted", records: one, file: one, want: one + git, printed: "1 record to adopt"},
		{
			rule:    "adoption next to an addition",
			records: one,
			file:    one + "\n" + two,
			want:    one + git + "; " + two + git,
			printed: "to add, 1 record to adopt",
		},
		{rule: "an unowned record stays", records: one, file: two, want: one + "; " + two + git, printed: "is not in the file, and stays"},
		{rule: "a leased record stays", records: one + git + " +lease", want: one + git + " +lease", printed: "in sync"},
		{rule: "a line ends a lease", records: one + git + " +lease", file: one, want: one + git, printed: "loses its lease"},
		{rule: "records of others are not adopted", records: one + k8s, file: one, want: one + k8s, printed: "not managed: 1 record"},
		{
			rule:    "records of others keep their TTL",
			records: one + k8s,
			file:    "a 30 A 192.0.2.2",
			want:    one + k8s + "; " + two + git,
			printed: "keeps the TTL 60",
		},
		{rule: "a CNAME replaces managed records", records: one + git, file: alias, want: alias + git, printed: "1 record to remove"},
		{
			rule:    "a conflict skips the name",
			records: one + k8s + "; " + two + git,
			file:    alias,
			want:    one + k8s + "; " + two + git,
			printed: "1 conflict",
		},
		{rule: "a disabled record stays so", records: one + " +disabled", file: one, want: one + " +disabled", printed: "is disabled"},
		{rule: "a comment hides no line", records: "", file: "; owner=k8s\n" + one, want: one + git, printed: "1 record to add"},
		{rule: "a marked line adds nothing", records: "", file: asDump + one + " ; owner=k8s", want: "", printed: "skipped: 1 line"},
		{
			rule:    "a marked line removes nothing",
			records: one + git,
			file:    asDump + "; owner=k8s for 192.0.2.1\n" + one,
			want:    one + git,
			printed: "skipped: 1 line",
		},
		{
			rule:    "a line that is inserted below a mark does not take it",
			records: one + " +lease",
			file:    asDump + "; marks of a.z.test. A\n; expires=2100-01-01T00:00:00Z\n" + two + "\n" + one,
			want:    one + " +lease; " + two + git,
			printed: "1 record to add",
		},
		{
			rule:    "a mark above a managed RRset is ignored",
			records: one + git,
			file:    asDump + "; owner=k8s\n" + two,
			want:    two + git,
			printed: "1 record to add",
		},
	}

	for _, tt := range tests {
		for _, asLoad := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/load=%t", tt.rule, asLoad), func(t *testing.T) {
				st := zonetest.New(t, tt.records)
				s, plan := planFor(t, st, tt.file)
				var printed strings.Builder
				require.NoError(t, plan.Print(&printed))
				assert.Contains(t, printed.String(), tt.printed)

				updates, err := s.prepare(t.Context(), plan)
				require.NoError(t, err)
				for _, u := range updates {
					u.tooManySignatures = asLoad
					propose(t.Context(), draft.Sender{Proposer: st}, []*update{u})
					assert.Equal(t, "OK", u.outcome().Status)
				}
				assert.Equal(t, tt.want, zonetest.Records(st.State()))

				pending, err := s.Verify(t.Context(), plan)
				require.NoError(t, err)
				assert.False(t, pending)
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
			require.NoError(t, err)
			st.Add(tt.concurrent)
			pending, err := s.Verify(t.Context(), plan)
			assert.Equal(t, tt.isStale, errors.As(err, new(StaleError)), "pending")
			assert.NotEqual(t, tt.isStale, pending, "pending")
			propose(t.Context(), draft.Sender{Proposer: st}, updates)
			result := updates[0].outcome()
			assert.Equal(t, tt.isRefused, result.Status == StatusError, "result %+v", result)
		})
	}
}

func TestSyncAsLoadAcceptsLenientlyStoredRecordsOfOthers(t *testing.T) {
	st := zonetest.New(t, "c 60 CNAME b.test.")
	st.Must(record.AddOp(zonetest.Apex, record.MustName("c.z.test"), record.TypeA, 60, []byte{192, 0, 2, 3}).WithFlags(record.OpLenient))
	s, plan := planFor(t, st, one)
	updates, err := s.prepare(t.Context(), plan)
	require.NoError(t, err)

	updates[0].tooManySignatures = true
	propose(t.Context(), draft.Sender{Proposer: st}, updates)
	result := updates[0].outcome()
	assert.Equal(t, "OK", result.Status, "result %+v", result)
}

func TestRecordsOfViewsFollowTheFileWithoutARuleForUpdates(t *testing.T) {
	const host = "a.z.test.@office 60 A 10.0.0.1"
	tests := []struct{ rule, file string }{
		{rule: "no record at the name", file: "b 60 A 192.0.2.1"},
		{rule: "a default record", file: "a 60 A 192.0.2.1"},
		{rule: "another view", file: "a@guest 60 A 10.0.0.2"},
		{rule: "another type", file: "a@office 60 TXT t"},
		{rule: "NOTHING", file: "a@office 0 NOTHING"},
		{rule: "the same type", file: "a@office 60 A 10.0.0.2"},
		{rule: "a CNAME", file: "a@office 60 CNAME b.test."},
		{rule: "a POOL", file: "a@office 60 POOL 192.0.2.1"},
	}

	for _, tt := range tests {
		for _, asLoad := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/load=%t", tt.rule, asLoad), func(t *testing.T) {
				st := zonetest.New(t, "")
				st.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)),
					record.SetSettingOp(record.SettingView+1, []byte(`{"name":"guest"}`)))
				st.Must(storetest.Add(t, host)...)
				s, plan := planFor(t, st, tt.file)
				updates, err := s.prepare(t.Context(), plan)
				require.NoError(t, err)
				require.Len(t, updates, 1)

				updates[0].tooManySignatures = asLoad
				propose(t.Context(), draft.Sender{Proposer: st}, updates)

				require.Equal(t, "OK", updates[0].outcome().Status)
				assert.NotContains(t, zonetest.Records(st.State()), "10.0.0.1")
				_, next := planFor(t, st, tt.file)
				pending, err := s.Verify(t.Context(), next)
				require.NoError(t, err)
				assert.False(t, pending)
			})
		}
	}
}

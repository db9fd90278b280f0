package dryrun

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

const (
	one = "a 60 A 192.0.2.1"
	two = "a 60 A 192.0.2.2"
)

// reportOf previews changes of a zone with some records.
func reportOf(t *testing.T, records string, changes ...record.Change) Report {
	t.Helper()
	before := zonetest.New(t, records).State()
	preview, err := before.Preview(int64(time.Minute))
	require.NoError(t, err)
	d := DryRun{Before: before}

	for _, change := range changes {
		change, _ = change.AtLevel(record.LatestLevel())
		results, err := preview.Propose(t.Context(), []record.Change{change})
		require.NoError(t, err)
		if results[0].Status == record.Refused {
			require.NotEmpty(t, preview.Violations(), "the reasons for the refusal")
		} else {
			d.Request.Add(&change)
		}
	}

	d.After = store.ViewOfPreview(preview)
	d.Diffs = preview.Differences()
	d.Violations = preview.Violations()
	return d.Report()
}

func TestSideEffectsAreDifferencesThatNoOpStates(t *testing.T) {
	const add, remove, replace = record.OpAdd, record.OpRemove, record.OpReplaceRRset
	for _, tt := range []struct {
		rule, records string
		kind          record.OpKind
		change, want  string
	}{
		{"an addition", one, add, two, ""},
		{"a removal", one, remove, one, ""},
		{"a replacement states its TTL", one, replace, "a 30 A 192.0.2.2", ""},
		{"an addition changes the TTL of others", one, add, "a 30 A 192.0.2.2", "ttl"},
		{"a new TTL alone", one, add, "a 30 A 192.0.2.1", ""},
		{"a pool replaces addresses", one, add, "a 60 POOL 192.0.2.2", "generated 192.0.2.2; replaced 192.0.2.1"},
		{"a removed pool", "a 60 POOL 192.0.2.2", remove, "a 60 POOL 192.0.2.2", "generated 192.0.2.2"},
		{"an edit drops the lease", one + " +lease", replace, two, "lease_lost 192.0.2.1"},
		{"an edit with a lease", one + " +lease", replace, two + " +lease", ""},
		{"adding again drops the lease", one + " +lease", add, one, "lease_lost 192.0.2.1"},
		{"a renewal", one + " +lease", add, one + " +lease", ""},
		{"a removed record needs no lease", one + " +lease", remove, one, ""},
		{"an edit drops the owner", one + " +owner=git", replace, two, "owner_lost 192.0.2.1"},
		{"an edit by the owner", one + " +owner=git", replace, two + " +owner=git", ""},
		{"comments go with the last record", one + " +comment=x", remove, one, "comments_lost"},
		{"comments stay with other records", one + " +comment=x; " + two, remove, one, ""},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			change := zonetest.Change(t, tt.kind, tt.change)
			change.Ops = append(change.Ops, operator.ChangeOptions{Force: true}.Ops()...)
			checkEffects(t, reportOf(t, tt.records, change), tt.want)
		})
	}
}

func checkEffects(t *testing.T, report Report, want string) {
	t.Helper()
	var got []string
	for _, effect := range report.Effects {
		got = append(got, strings.TrimSpace(effect.Kind+" "+effect.Record))
	}
	assert.Equal(t, want, strings.Join(got, "; "))
	assert.NotEmpty(t, report.RRsets)
}

func TestMovedCommentIsNotLost(t *testing.T) {
	for comment, want := range map[string]string{"x": "", "y": "comments_lost"} {
		removal := zonetest.Change(t, record.OpRemove, one)
		addition := zonetest.Change(t, record.OpAdd, "b 60 TXT t +comment="+comment)
		checkEffects(t, reportOf(t, one+" +comment=x", removal, addition), want)
	}
}

func TestWarningsConcernOnlyNewRecords(t *testing.T) {
	const spf, otherSPF, unqualified = `a 60 TXT "v=spf1 -all"`, `a 60 TXT "v=spf1 mx -all"`, "a 60 MX 1 mail."
	for _, tt := range []struct {
		rule, records, added string
		want                 int
	}{
		{"a valid record", "", spf, 0},
		{"a second SPF record", spf, otherSPF, 1},
		{"an old mistake of the RRset", spf + "; " + otherSPF, `a 60 TXT "other"`, 0},
		{"an unqualified target", "", unqualified, 1},
		{"an old mistake of another record", unqualified, "a 60 MX 2 mail.example.org.", 0},
	} {
		got := reportOf(t, tt.records, zonetest.Change(t, record.OpAdd, tt.added)).Warnings
		assert.Len(t, got, tt.want, "%s: warnings %v, want %d", tt.rule, got, tt.want)
	}
}

func TestRefusedChangeListsOnlyItsOverrides(t *testing.T) {
	got := reportOf(t, one+" +owner=git", zonetest.Change(t, record.OpRemove, one))

	require.Len(t, got.Overrides, 1)
	require.Empty(t, got.RRsets)

	override := got.Overrides[0]
	assert.Equal(t, "owner", override.Kind)
	assert.EqualValues(t, "git", override.Owner)
	assert.Equal(t, Subject{Zone: "z.test.", Name: "a.z.test.", Type: "A"}, override.Subject)
}

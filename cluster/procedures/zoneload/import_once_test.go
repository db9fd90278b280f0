package zoneload

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

var importedApex = record.MustName("big.test")

// importTest is a store for the zone big.test.
type importTest struct {
	*testing.T
	cluster  *zonetest.Proposer
	proposer operator.Proposer // of imports
	savedAt  time.Time         // of the file; zero: after the last change
	warnings []string
}

func newImportTest(t *testing.T) *importTest {
	cluster := zonetest.NewProposer(t)
	return &importTest{T: t, cluster: cluster, proposer: cluster}
}

func (it *importTest) apply(ops ...record.Op) {
	it.Helper()
	results, err := it.cluster.Propose(it.Context(), []record.Change{{By: "stdin", Ops: ops}})
	if err != nil || results[0].Status == record.Refused {
		it.Fatalf("the change returned %+v, %v", results, err)
	}
}

// add applies records like ADD lines with auto_zone. The default TTL stands for a line without one.
func (it *importTest) add(lines ...string) {
	it.Helper()
	invented, _ := zoneconfig.DefaultZoneData(importedApex)
	for _, op := range storetest.Add(it, lines...) {
		if op.TTL == zoneconfig.DefaultTTL {
			op = op.WithFlags(record.OpKeepTTL)
		}
		it.apply(record.EnsureZoneOp(importedApex, op.Name, zoneconfig.DefaultTTL, invented), op)
	}
}

// start imports a file, and returns the result for big.test. prefix precedes the path in its argument.
func (it *importTest) start(prefix, text string) (result Loaded) {
	it.Helper()
	path := writeFile(it, it.TempDir(), "file", text)
	if err := os.Chtimes(path, it.savedAt, it.savedAt); err != nil {
		it.Fatal(err)
	}
	sources, err := ParseSources([]string{prefix + path})
	if err != nil {
		it.Fatal(err)
	}

	loader := Loader{Proposer: it.proposer, Strict: true, Warn: func(w zonefile.Warning) { it.warnings = append(it.warnings, w.What) }}
	err = loader.Import(it.Context(), it.cluster.Store.Store, sources, func(l Loaded) {
		if l.Zone.Equal(importedApex) {
			result = l
		}
	})
	if err != nil {
		it.Fatal(err)
	}
	return result
}

// overflowHistory limits the journal, and makes more additions than it holds.
func (it *importTest) overflowHistory() {
	const count = 10
	it.add("a.big.test. 2 A 192.0.2.1")
	it.apply(record.SetZoneSettingOp(importedApex, record.ZoneJournal, record.JournalBounds{Count: count}.Append(nil)))
	it.add(slices.Repeat([]string{"a.big.test. 1 A 192.0.2.1", "a.big.test. 2 A 192.0.2.1"}, count)...)
}

// records returns the records of all zones, without their serials.
func (it *importTest) records() string {
	view := it.cluster.View()
	defer view.Close()

	var text []byte
	for zone := range view.Zones() {
		for set := range view.RRsets(zone.ID, "") {
			if set.Type == record.TypeSOA {
				set.Data = [][]byte{record.WithSerial(set.Data[0], 0)}
			}
			text = zonefile.AppendRRset(text, set)
		}
	}
	return string(text)
}

func TestOrderOfFileAndTypedRecordsDoesNotMatter(t *testing.T) {
	typed := []string{
		"new.big.test. 3600 A 192.0.2.77",
		"new.big.test. 60 A 192.0.2.78",
		"www.big.test. 3600 A 192.0.2.9",
		"www.big.test. 3600 A 192.0.2.2",
		"ns1.big.test. 77 A 192.0.2.10",
		"big.test. 3600 NS typed.example.",
	}

	tests := []struct{ rule, prefix, file string }{
		{rule: "a master file", prefix: "", file: strings.Replace(zoneFileText("big.test."), "NS ns1", "NS ns.example.", 1)},
		{rule: "ZONE=FILE", prefix: "big.test=", file: zoneFileText("big.test.")},
		{rule: "a file of several changes", prefix: "", file: largeZoneFile(3000)},
		{rule: "the original format with two zones and no SOA", prefix: "", file: "www.big.test A 192.0.2.2\nwww.other.test A 192.0.2.3\n"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			want := newImportTest(t)
			want.start(tt.prefix, tt.file)
			want.add(typed...)

			// The first lines come before the start, and the others while the file is being sent.
			for _, early := range []int{0, 1, len(typed)} {
				got := newImportTest(t)
				got.add(typed[:early]...)
				got.proposer = &editingProposer{Proposer: got.cluster, edit: func() { got.add(typed[early:]...) }}

				require.False(t, got.start(tt.prefix, tt.file).Unchanged, "after %d", early)
				require.Equal(t, want.records(), got.records(), "after %d", early)

				again := got.start(tt.prefix, tt.file+"later.big.test. A 192.0.2.5\n")
				assert.True(t, again.Unchanged)
				assert.Empty(t, again.Ignored)
				assert.Equal(t, want.records(), got.records())
			}
		})
	}
}

func TestSkippedFileChangesNothingAndWarns(t *testing.T) {
	const typed = "www.big.test. 3600 A 192.0.2.2"
	file := strings.Replace(zoneFileText("big.test."), "hostmaster", "admin", 1) // unlike an invented SOA
	invented, _ := zoneconfig.DefaultZoneData(importedApex)

	for _, tt := range []struct {
		rule   string
		before func(it *importTest)
		file   string
		want   string // part of the warning; empty: none
	}{
		{"the same file", func(it *importTest) { it.start("", file) }, file, ""},
		{"an earlier serial", func(it *importTest) { it.start("", file) }, strings.Replace(file, " 7 ", " 6 ", 1), ""},
		{"a later serial", func(it *importTest) { it.start("", file) }, strings.Replace(file, " 7 ", " 8 ", 1), "serial 8 is later"},
		{"a serial that typed changes have passed", func(it *importTest) {
			it.start("", file)
			it.add("a.big.test. 60 A 192.0.2.1", "b.big.test. 60 A 192.0.2.1")
		}, strings.Replace(file, " 7 ", " 8 ", 1), "edited since"},
		{"a removed record", func(it *importTest) {
			it.add(typed)
			it.apply(storetest.Remove(it, typed)...)
		}, file, "more than add records"},
		{"a removal during the import", func(it *importTest) {
			it.add(typed)
			it.proposer = &editingProposer{Proposer: it.cluster, edit: func() { it.apply(storetest.Remove(it, typed)...) }}
		}, file, "more than add records"},
		{"a deleted zone", func(it *importTest) {
			it.add(typed)
			it.apply(record.DeleteZoneOp(importedApex))
		}, file, ""},
		{"a zone that was deleted and created again", func(it *importTest) {
			it.start("", file)
			it.apply(record.DeleteZoneOp(importedApex))
			it.add(typed)
		}, file, "created without the file"},
		{"a zone of zone create", func(it *importTest) {
			it.apply(record.CreateZoneOp(importedApex, zoneconfig.DefaultTTL, invented))
		}, file, "created without the file"},
		{"an incomplete history", (*importTest).overflowHistory, file, "created without the file"},
		{"a conflict", func(it *importTest) { it.add("www.big.test. 3600 CNAME other.test.") }, file, "CNAME"},
		{"a typed SOA", func(it *importTest) { it.add("big.test. 3600 SOA a.test. b.test. 5 1 1 1 1") }, file, "typed SOA"},
		{"a zone that has got the file by other means", func(it *importTest) {
			it.add(typed, "big.test. 300 SOA ns1.big.test. admin.big.test. 7 3600 900 1209600 300")
			it.savedAt = time.Unix(0, 0)
		}, file, ""},
		{
			"a signed file", func(it *importTest) { it.add(typed) },
			file + "www RRSIG A 13 3 300 20400101000000 20200101000000 1 big.test. AAAA\n", "signatures",
		},
	} {
		for _, prefix := range []string{"", "big.test="} {
			t.Run(prefix+tt.rule, func(t *testing.T) {
				it := newImportTest(t)
				tt.before(it)

				result := it.start(prefix, tt.file+"marker A 192.0.2.5\n")
				assert.True(t, result.Unchanged, "the file was imported")
				assert.NotContains(t, it.records(), "marker", "the file was imported")
				assert.Equal(t, tt.want == "", result.Ignored == "")
				assert.Contains(t, result.Ignored, tt.want)
			})
		}
	}
}

func TestImportWarnsIfItHidesTypedRecords(t *testing.T) {
	it := newImportTest(t)
	it.add("new.corp.big.test. 60 A 192.0.2.1")

	it.start("", zoneFileText("branch.big.test."))
	it.start("", zoneFileText("corp.big.test."))
	require.Len(t, it.warnings, 1)
	assert.Contains(t, it.warnings[0], "new.corp.big.test. A")
}

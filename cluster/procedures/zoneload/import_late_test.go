package zoneload

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// ownSOAFile is a file whose SOA record differs from an invented one.
var ownSOAFile = strings.Replace(zoneFileText("big.test."), "hostmaster", "admin", 1)

func TestLateFileReportsItsRecordsBesideTypedOnes(t *testing.T) {
	for _, tt := range []struct {
		name  string
		typed []string
		want  []string
	}{
		{name: "another address", typed: []string{"NS1.big.test. 60 A 192.0.2.99"}, want: []string{"ns1.big.test. 192.0.2.1"}},
		{name: "the same address", typed: []string{"ns1.big.test. 60 A 192.0.2.1"}},
		{name: "both addresses", typed: []string{"ns1.big.test. 60 A 192.0.2.1", "ns1.big.test. 60 A 192.0.2.99"}},
		{name: "another type", typed: []string{"ns1.big.test. 60 AAAA 2001:db8::1"}},
		{name: "another name", typed: []string{"new.big.test. 60 A 192.0.2.99"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			it := newImportTest(t)
			it.add(tt.typed...)

			result := it.start("", ownSOAFile)

			var mixed []string
			for _, rr := range result.Mixed {
				mixed = append(mixed, rr.Name.String()+" "+zonefile.FormatRData(rr.Type, rr.Data))
			}
			assert.False(t, result.Unchanged)
			assert.Equal(t, tt.want, mixed)
		})
	}
}

func TestFileThatSteadyAdditionsKeepOutIsReported(t *testing.T) {
	for name, file := range map[string]string{"a master file": ownSOAFile, "a file without an SOA record": "www.big.test A 192.0.2.2\n"} {
		t.Run(name, func(t *testing.T) {
			it := newImportTest(t)
			it.add("new.big.test. 60 A 192.0.2.1")
			it.proposer = &editingProposer{Proposer: it.cluster, edit: it.overflowHistory}

			result := it.start("big.test=", file)

			assert.Contains(t, result.Ignored, "kept changing")
		})
	}
}

func TestEditedFileIsReportedUnlessTheEditWasApplied(t *testing.T) {
	const edit = "edit.big.test. 60 A 192.0.2.5"
	const other = "other.big.test. 60 A 192.0.2.6"
	edited := strings.Replace(ownSOAFile, " 7 ", " 8 ", 1) + edit + "\n"

	for _, tt := range []struct {
		name       string
		changes    []string
		file       string
		isReported bool
	}{
		{name: "the file equals the zone", changes: []string{edit}, file: edited},
		{name: "a line was typed afterwards", changes: []string{edit, other}, file: edited},
		{name: "the zone lacks a record", changes: []string{other}, file: edited, isReported: true},
		{name: "the zone has another SOA", changes: []string{edit}, file: strings.Replace(edited, "admin", "root", 1), isReported: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			it := newImportTest(t)
			it.start("", ownSOAFile)
			it.add(tt.changes...)

			result := it.start("", tt.file)

			assert.Equal(t, tt.isReported, result.Ignored != "", "the warning is %q", result.Ignored)
		})
	}
}

func TestDumpOfATypedZoneIsNotReported(t *testing.T) {
	const removed = "old.big.test. 60 A 192.0.2.1"
	it := newImportTest(t)
	it.add(removed, "new.big.test. 60 A 192.0.2.2")
	it.apply(storetest.Remove(it, removed)...)

	result := it.start("big.test=", it.records())

	assert.True(t, result.Unchanged)
	assert.Empty(t, result.Ignored)
}

package monitor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The scanner checks each zone once, and again after it has changed.
func TestScannerChecksOnlyChangedZones(t *testing.T) {
	const zones = 40
	s := storetest.New(t)
	apex := func(i int) record.Name { return record.MustName(fmt.Sprintf("z%02d.test.", i)) }
	for i := range zones {
		ops, err := new(zoneconfig.Template).Zone(apex(i), nil, "")
		require.NoError(t, err)
		s.Must(ops...)
	}

	addManyRecords := func(i int) { // more records of a type than BIND accepts
		op := record.Op{Kind: record.OpAdd, Name: apex(i), Type: record.TypeA, TTL: 60}
		for n := range 101 {
			op.Data = append(op.Data, []byte{192, 0, 2, byte(n)})
		}
		s.Must(op)
	}

	addManyRecords(7)
	var scanner compatibilityScanner
	scan := func(want int, rule string) {
		t.Helper()
		before := scanner.scanned
		scanner.scan(s.View(), func() bool { return (scanner.scanned-before)%10 == 0 })
		assert.Equal(t, want, scanner.scanned-before, rule)
	}

	expect := func(want int, first record.Name) {
		t.Helper()
		list, n := scanner.results()
		assert.Equal(t, want, n)
		require.Len(t, list, want)
		assert.Equal(t, first.String(), list[0].Zone)
	}

	scan(10, "the first step")
	expect(1, apex(7))

	addManyRecords(2)
	addManyRecords(30)
	scan(10, "the second step, after a scanned zone has changed")
	expect(2, apex(2))

	scan(10, "the third")
	scan(10, "the fourth")
	scan(1, "the last")
	expect(3, apex(2))
	scan(0, "no changes")

	s.Must(record.Op{Kind: record.OpZoneDelete, Name: apex(2)})
	addManyRecords(8)
	scan(1, "one zone was deleted and one changed")
	expect(3, apex(7))
}

func TestServedZoneWithPlaceholderSOAIsReported(t *testing.T) {
	s := storetest.New(t)
	apex := record.MustName("a.test.")
	for i, op := range []record.Op{
		{Kind: record.OpZoneCreate, Name: apex, Data: [][]byte{[]byte(record.PlaceholderSOA), []byte(record.Root)}},
		{Kind: record.OpAdd, Name: apex.Below("www"), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}},
	} {
		s.Must(op)
		var scanner compatibilityScanner
		scanner.scan(s.View(), func() bool { return false })
		list, zones := scanner.results()
		assert.Equal(t, i, zones, "with %d records, the scanner reports %v", i, list)
	}
}

func TestAdviceForIncompatibleRRset(t *testing.T) {
	for rrType, want := range map[string]string{"SOA": "`eider zone replace q.test. FILE`", "A": "correct or remove the record"} {
		var problems problemList
		var n NodeStatus
		n.Incompatible = []IncompatibleRRset{{Zone: "q.test.", Name: "q.test.", Type: rrType}}
		problems.addTransfers(&n)
		require.Len(t, problems, 1, rrType)
		assert.Contains(t, problems[0].Next, want, rrType)
	}
}

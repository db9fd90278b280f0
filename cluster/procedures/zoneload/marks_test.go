package zoneload

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func TestMarkedRecordsOfAnRRsetShareOneReadAndOneOp(t *testing.T) {
	const recordsPerName = 200
	address := func(n int) []byte { return []byte{192, 0, 2, byte(n)} }
	names := []record.Name{record.MustName("a.example."), record.MustName("b.example.")}

	var file Traits
	for _, name := range names {
		for n := range recordsPerName {
			rr := zonefile.RR{Name: name, Type: record.TypeA, Data: address(n), Mark: &zonefile.Mark{Owner: "git"}}
			file.marked = append(file.marked, rr)
		}
	}
	reads := 0
	zone := &Target{Apex: record.MustName("example."), Records: func(record.Name, record.Type) []record.Ownership {
		reads++
		return []record.Ownership{{RData: address(0)}}
	}}

	plan := file.PlanMarks(zone, MarkOptions{})

	var added record.Ownerships
	for n := 1; n < recordsPerName; n++ {
		added = append(added, record.Ownership{RData: address(n), Owner: "git"})
	}
	assert.Equal(t, len(names), reads)
	require.Len(t, plan.Ops, len(names))
	for i, op := range plan.Ops {
		attributes, err := op.Attributes()
		require.NoError(t, err)
		assert.Equal(t, names[i], op.Name)
		assert.Equal(t, added, attributes.Ownerships)
	}
}

package endpoint

import (
	"iter"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// countingReader counts the RRsets that are read.
type countingReader struct {
	store.Reader
	count int
}

func (r *countingReader) RRsets(zone uint32, from record.Name) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for set := range r.Reader.RRsets(zone, from) {
			r.count++
			if !yield(set) {
				return
			}
		}
	}
}

func TestLimitedLookupReadsOnlyItsName(t *testing.T) {
	s := storetest.New(t)
	text := "z.test. 60 SOA ns.test. h.test. 1 1 1 1 1\nz.test. 60 NS ns.test.\n"
	for _, label := range "bcdefghij" {
		text += string(label) + ".z.test. 60 A 192.0.2.1\n"
	}
	s.LoadText(text)

	all := &countingReader{Reader: s.View()}
	defer all.Close()

	view := &restrictedView{
		all: all, isVisible: func(record.Name) bool { return true }, hasClosedZones: func() bool { return false },
		writerIn: func(record.Name) record.Writer { return record.Writer{ID: "token:a", Limited: true} },
	}

	set, _, ok := operator.LookupRRset(view, record.MustName("b.z.test."), record.TypeA)

	require.True(t, ok)
	assert.Empty(t, set.Data)
	assert.LessOrEqual(t, all.count, 3)
}

package admin

import (
	"context"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestProposeWarnsOfMalformedRecords(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) { o.Proposer = acceptAll{} })
	apex := record.MustName("example.org")
	for data, isMalformed := range map[string]bool{"hello": true, "\x05hello": false} {
		txt := func(kind record.OpKind, flags uint8) record.Op {
			return record.Op{Kind: kind, Flags: flags, Name: apex, Type: record.TypeTXT, Data: [][]byte{[]byte(data)}}
		}
		load := []record.Op{txt(record.OpLoadAdd, 0)}
		imported, _ := record.ImportZone(apex, "", load)
		inView := record.InView{View: "office", Type: record.TypeTXT, RData: []byte(data)}
		for _, tt := range []struct {
			rule  string
			op    record.Op
			warns bool
		}{
			{"an addition", txt(record.OpAdd, 0), true},
			{"a replacement", txt(record.OpReplaceRRset, 0), true},
			{"a load", load[0], true},
			{"a sorted load", record.LoadSets(apex, load)[0], true},
			{"an import", imported, true},
			{"a view", record.Op{Kind: record.OpAdd, Name: apex, Type: record.TypeView, Data: [][]byte{inView.AppendBinary(nil)}}, true},
			{"a lenient load", txt(record.OpLoadAdd, record.OpLenient), false},
			{"a removal", txt(record.OpRemove, 0), false},
		} {
			results, err := c.Propose(
				t.Context(),
				[]record.Change{{Ops: []record.Op{tt.op}, Independent: tt.op.Kind == record.OpZoneImport}},
			)
			if err != nil || strings.Contains(results[0].Reason, "example.org. TXT is malformed") != (tt.warns && isMalformed) {
				t.Errorf("%s of %q: %+v, %v", tt.rule, data, results, err)
			}
		}
	}
}

// acceptAll is a Proposer that accepts any single change.
type acceptAll struct{}

func (acceptAll) Propose(context.Context, []record.Change) ([]record.Result, error) {
	return []record.Result{{Status: record.OK}}, nil
}

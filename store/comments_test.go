package store_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func commentOp(t *testing.T, owner string, comments []record.Comment, disabled ...byte) record.Op {
	t.Helper()
	var data [][]byte
	for _, n := range disabled {
		data = append(data, []byte{192, 0, 2, n})
	}
	op, err := record.AnnotateOp(name("example.org."), name(owner), record.TypeA, 60, comments, data)
	if err != nil {
		t.Fatal(err)
	}
	return op
}

// commentsText returns all comments and disabled records of a zone in one line.
func commentsText(v *store.View, apex string) string {
	var b strings.Builder
	for n := range v.Annotations(name(apex), "") {
		fmt.Fprintf(&b, "%v %v", n.Name, n.Type)
		for _, c := range n.Annotation.Comments {
			fmt.Fprintf(&b, " %q by %q at %d", c.Text, c.Account, c.Time)
		}
		for _, d := range n.Annotation.Disabled {
			fmt.Fprintf(&b, " ttl %d %v", n.Annotation.TTL, d)
		}
		b.WriteString("; ")
	}
	return b.String()
}

// Only ops on comments and disabled records change them. They change neither serials nor journals.
func TestCommentsOfRRsets(t *testing.T) {
	t.Run("current level", func(t *testing.T) { testCommentsOfRRsets(t, record.LatestLevel()) })
	t.Run("first level with comments", func(t *testing.T) { testCommentsOfRRsets(t, record.CommentsLevel) })
}

func testCommentsOfRRsets(t *testing.T, level uint16) {
	www := name("www.example.org.")
	op := func(kind record.OpKind, flags uint8, data ...byte) record.Op {
		op := record.Op{Kind: kind, Flags: flags, Name: www, Type: record.TypeA, TTL: 60}
		for _, n := range data {
			op.Data = append(op.Data, []byte{192, 0, 2, n})
		}
		return op
	}
	said := []record.Comment{{Account: "ann", Text: "x", Time: 5}}
	const both, comment = `www.example.org. A "x" by "ann" at 5 ttl 60 [192 0 2 7] ttl 60 [192 0 2 8]; `,
		`www.example.org. A "x" by "ann" at 5; `

	// A served record is not disabled, and comments go with the last record.
	afterEnabling := `www.example.org. A "x" by "ann" at 5 ttl 60 [192 0 2 8]; `
	withoutRecords := ""
	if level < record.AttributesLevel {
		afterEnabling = both
		withoutRecords = comment
	}

	for _, tt := range []struct {
		rule string
		op   record.Op
		want string
	}{
		{
			"new comments keep disabled records", commentOp(t, "www.example.org.", []record.Comment{{Text: "y", Time: 6}}),
			`www.example.org. A "y" by "" at 6 ttl 60 [192 0 2 7] ttl 60 [192 0 2 8]; `,
		},
		{
			"a comment without a time gets that of the entry", commentOp(t, "www.example.org.", []record.Comment{{Text: "y"}}),
			`www.example.org. A "y" by "" at 4 ttl 60 [192 0 2 7] ttl 60 [192 0 2 8]; `,
		},
		{
			"an empty list removes the comments", commentOp(t, "www.example.org.", []record.Comment{}),
			`www.example.org. A ttl 60 [192 0 2 7] ttl 60 [192 0 2 8]; `,
		},
		{
			"further records are disabled", commentOp(t, "www.example.org.", nil, 8, 9),
			`www.example.org. A "x" by "ann" at 5 ttl 60 [192 0 2 7] ttl 60 [192 0 2 8] ttl 60 [192 0 2 9]; `,
		},
		{"replaced by a client without support for notes", op(record.OpReplaceRRset, 0, 7), afterEnabling},
		{"replaced", op(record.OpReplaceRRset, record.OpAnnotated, 3), comment},
		{"replaced by nothing", op(record.OpReplaceRRset, record.OpAnnotated), withoutRecords},
		{"added", op(record.OpAdd, record.OpAnnotated, 7), `www.example.org. A "x" by "ann" at 5 ttl 60 [192 0 2 8]; `},
		{"removed", op(record.OpRemove, record.OpAnnotated, 8), `www.example.org. A "x" by "ann" at 5 ttl 60 [192 0 2 7]; `},
		{"the RRset is removed by a client without support for notes", op(record.OpRemoveRRset, 0), both},
		{"the RRset removed", op(record.OpRemoveRRset, record.OpAnnotated), ""},
		{"all of the zone", record.Op{Kind: record.OpAnnotate, Name: name("example.org.")}, ""},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, level)
			s.Must(newZone(t, record.OpZoneCreate, "example.org.", 5))
			s.Must(op(record.OpAdd, 0, 1), commentOp(t, "www.example.org.", said, 7, 8))
			before := s.View()
			defer before.Close()
			if got := commentsText(before, "example.org."); got != both {
				t.Fatalf("kept are %s", got)
			}
			z, _ := before.FindZone(name("example.org."))
			if z.Serial != 6 {
				t.Errorf("a record and its note: serial %d, want 6", z.Serial)
			}
			s.Must(tt.op)
			v := s.View()
			defer v.Close()
			if got := commentsText(v, "example.org."); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
			if after, _ := v.FindZone(z.Apex); tt.op.Kind == record.OpAnnotate && after.Serial != z.Serial {
				t.Errorf("serial %d after a change of a note, want %d", after.Serial, z.Serial)
			}
		})
	}
}

// Comments stay when the content of a zone is replaced. They are deleted and restored with the zone.
func TestCommentsStayWithTheZone(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(commentOp(t, "odd.example.org.", []record.Comment{{Text: "x", Time: 5}}, 7))
	const want = `odd.example.org. A "x" by "" at 5 ttl 60 [192 0 2 7]; `
	apex := name("example.org.")
	for _, tt := range []struct {
		rule string
		do   func()
		want string
	}{
		{"loaded again", func() { s.LoadText(exampleZone) }, want},
		{"deleted", func() { s.Must(record.Op{Kind: record.OpZoneDelete, Name: apex}) }, ""},
		{"undeleted", func() { s.Must(record.Op{Kind: record.OpZoneUndelete, Name: apex}) }, want},
		{"deleted and created again", func() {
			s.Must(record.Op{Kind: record.OpZoneDelete, Name: apex})
			s.Must(newZone(t, record.OpZoneCreate, "example.org.", 50))
		}, ""},
		{"rolled back to the deleted content", func() {
			v := s.View()
			kept := v.RetainedOf(apex)
			v.Close()
			s.Must(record.Op{Kind: record.OpZoneReturn, Name: apex, TTL: kept[len(kept)-1].Serial})
		}, want},
	} {
		tt.do()
		if err := s.Checkpoint(store.LogPosition{}); err != nil {
			t.Fatal(err)
		}
		v := s.View()
		if got := commentsText(v, "example.org."); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.rule, got, tt.want)
		}
		if err := store.CheckKept(v); err != nil {
			t.Errorf("%s: CheckKept: %v", tt.rule, err)
		}
		v.Close()
	}
}

// Invalid comments and disabled records and those that exceed the limits are refused.
func TestCommentsAreBounded(t *testing.T) {
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "example.org.", 5))
	long := record.Comment{Text: strings.Repeat("x", record.MaxAnnotation-100)}
	s.Must(commentOp(t, "www.example.org.", []record.Comment{long}))
	many := make([]byte, 100)
	for i := range many {
		many[i] = byte(i)
	}
	for _, tt := range []struct {
		rule, want string
		op         record.Op
	}{
		{"together too large", "at most 16384 are allowed", commentOp(t, "www.example.org.", nil, many...)},
		{
			"invalid comments", "the number of comments is wrong",
			record.Op{Kind: record.OpAnnotate, Name: name("www.example.org."), Type: record.TypeA, Data: [][]byte{{9, 9}}},
		},
		{
			"invalid records", "it needs 4 bytes",
			record.Op{Kind: record.OpAnnotate, Name: name("www.example.org."), Type: record.TypeA, Data: [][]byte{{}, {1}}},
		},
		{
			"a meta-type", "it needs a type",
			record.Op{Kind: record.OpAnnotate, Name: name("www.example.org."), Type: record.TypeANY, Data: [][]byte{{}}},
		},
		{"no zone", "no zone", record.Op{Kind: record.OpAnnotate, Name: name("www.example.net."), Type: record.TypeA, Data: [][]byte{{}}}},
		{
			"the setting with their id", "cannot change the id",
			record.Op{Kind: record.OpZoneSetting, Name: name("example.org."), Type: record.ZoneAttributesID, Data: [][]byte{{0, 0, 0, 1}}},
		},
	} {
		res := s.Apply(record.Change{Ops: []record.Op{tt.op}})[0]
		if res.Status != record.Refused || !strings.Contains(res.Reason, tt.want) {
			t.Errorf("%s: %v %s, want %s", tt.rule, res.Status, res.Reason, tt.want)
		}
	}
}

package apply_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/storetest"
)

func TestReencryptionComparesAndFollowsTheKey(t *testing.T) {
	apex := record.MustName("a.test.")
	swap := func(old, next string) record.Op {
		return (&settinglist.Sealed{Zone: apex, Ciphertext: []byte(old)}).ReplaceOp([]byte(next))
	}
	remove := record.Op{Kind: record.OpZoneDelete, Name: apex}
	undelete := record.Op{Kind: record.OpZoneUndelete, Name: apex}
	type changes [][]record.Op
	for _, tt := range []struct {
		rule    string
		changes changes
		want    string
	}{
		{"a zone", changes{{swap("old", "new")}}, "new"},
		{"a zone that was deleted in the meantime", changes{{remove}, {swap("old", "new")}, {undelete}}, "new"},
		{"another ciphertext", changes{{swap("odd", "new")}}, "old"},
		{"a part of the ciphertext", changes{{swap("ld", "ak")}}, "old"},
		{"another length", changes{{swap("old", "longer")}}, "old"},
		{"a refused change", changes{{remove}, {swap("old", "new"), swap("", "")}, {undelete}}, "old"},
	} {
		s := storetest.New(t)
		s.LoadText("a.test. 60 IN SOA ns.test. h.test. 1 60 60 60 60\na.test. 60 IN NS ns.test.")
		value := record.AppendZoneKey(nil, []byte("old"), []byte("old"))
		s.Must(record.Op{Kind: record.OpZoneSetting, Flags: record.OpSigner, Name: apex, Type: record.ZoneKey, Data: [][]byte{value}})
		for _, ops := range tt.changes {
			s.Apply(record.Change{Ops: ops})
		}
		public, private, _ := record.SplitZoneKey(s.View().ZoneSetting(apex, record.ZoneKey))
		if string(public) != "old" || string(private) != tt.want {
			t.Errorf("%s: got %q and %q", tt.rule, public, private)
		}
	}
	if _, required := (&record.Change{Ops: []record.Op{swap("old", "new")}}).AtLevel(record.Level8); required != record.Level9 {
		t.Errorf("the op requires level %d", required)
	}
}

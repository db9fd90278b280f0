package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestRecordsOfUsersReplaceOnlyAutomaticPTRsInTheirWay(t *testing.T) {
	const first, second = "1.n PTR a.test. auto:reverse", "2.n PTR b.test. auto:reverse"
	for _, tt := range []struct {
		rule  string
		level uint16
		off   bool
		ops   []record.Op
		want  []string
	}{
		{"a load keeps them", 7, false, loadOps(t, 2, "1.n 60 TXT x"), []string{first, `1.n TXT "x" git`, second}},
		{"not below level 7", 6, false, loadOps(t, 2), nil},
		{"not without the setting", 7, true, loadOps(t, 2), nil},
		{"a loaded PTR", 7, false, loadOps(t, 2, "1.n 60 PTR c.test."), []string{"1.n PTR c.test. git", second}},
		{"an equal loaded PTR", 7, false, loadOps(t, 2, "1.n 60 PTR A.test."), []string{"1.n PTR a.test. git", second}},
		{"a loaded CNAME", 7, false, loadOps(t, 2, "1.n 60 CNAME c.test."), []string{"1.n CNAME c.test. git", second}},
		{"a loaded DNAME", 7, false, loadOps(t, 2, "n 60 DNAME c.test."), []string{"n DNAME c.test. git"}},
		{"an added PTR", 7, false, ownerOps(t, "add 1.n 60 PTR c.test."), []string{"1.n PTR c.test. git", second}},
		{"an added PTR below level 7", 6, false, ownerOps(t, "add 1.n 60 PTR c.test."), []string{first, "1.n PTR c.test. git", second}},
		{"an equal added PTR", 7, false, ownerOps(t, "add 1.n 60 PTR a.test."), []string{"1.n PTR a.test. git", second}},
		{"an added CNAME", 7, false, ownerOps(t, "add 1.n 60 CNAME c.test."), []string{"1.n CNAME c.test. git", second}},
		{"an added DNAME", 7, false, ownerOps(t, "add n 60 DNAME c.test."), []string{"n DNAME c.test. git"}},
		{"an added TXT", 7, false, ownerOps(t, "add 1.n 60 TXT x"), []string{first, `1.n TXT "x" git`, second}},
	} {
		s := storetest.NewAt(t, tt.level)
		s.Must(loadOps(t, 1)...)
		if !tt.off {
			s.Must(record.Op{
				Kind: record.OpZoneSetting,
				Name: name(ownedApex),
				Type: record.ZoneReverse,
				Data: [][]byte{[]byte("auto")},
			})
		}
		applyAs(s, record.Writer{ID: record.OwnerReverse}, ownerOps(t, "add 1.n 60 PTR a.test.; add 2.n 60 PTR b.test."))
		change := record.Change{Ops: tt.ops}
		change.SetWriter(record.Writer{ID: "git"})
		res := s.Apply(change)[0]
		var got []string
		for key, r := range ownedRecords(t, s) {
			if !strings.Contains(key, " NS ") {
				got = append(got, fmt.Sprint(key, " ", r.owner))
			}
		}
		slices.Sort(got)
		if res.Status != record.OK || !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v %s: got %q, want %q", tt.rule, res.Status, res.Reason, got, tt.want)
		}
	}
}

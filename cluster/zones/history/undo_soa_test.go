package history_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// setSOA sets the refresh interval of the zone, and returns the number of the change.
func (z *sharedZone) setSOA(refresh string, markers ...record.Op) uint64 {
	soa := storetest.Op(z.t, record.OpReplaceRRset, "z.test. 300 SOA ns.z.test. h.z.test. 1 "+refresh+" 600 86400 60")
	z.mustApply(append([]record.Op{soa}, markers...)...)
	return z.history()[0].Change
}

func (z *sharedZone) dump() string {
	v := z.View()
	defer v.Close()
	return storetest.Spaces(storetest.Dump(v, "z.test"))
}

func TestSerialIsNoConflict(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		later   func(z *sharedZone)
		refresh string
	}{
		{"another record", func(z *sharedZone) { z.run("add " + a2) }, "3600"},
		{"the end of a lease", func(z *sharedZone) { z.run("wait", "expire www") }, "3600"},
		{"an unconfirmed change", func(z *sharedZone) { z.run("add " + a2 + "; confirm") }, "3600"},
		{"a load", func(z *sharedZone) { z.loadText(strings.Replace(apexData, "3600", "77", 1)) }, "3600"},
		{"another SOA record", func(z *sharedZone) { z.setSOA("88"); z.run("add " + a2) }, "88"},
		{"the same SOA record, written again", func(z *sharedZone) { z.setSOA("88"); z.setSOA("77"); z.run("add " + a2) }, "77"},
	} {
		z := newSharedZone(t)
		z.run("add " + a1 + "; lease=5")
		change := z.setSOA("77")
		tt.later(z)
		_, err := z.undo(change, "")
		if got := z.dump(); !strings.Contains(got, " "+tt.refresh+" 600 ") || (err == nil) != (tt.refresh == "3600") {
			t.Errorf("%s: undo returned %v; want the refresh %s, and success only with 3600:\n%s", tt.rule, err, tt.refresh, got)
		}
	}
}

func TestConcurrentSerialDoesNotRefuseUndoOfSOA(t *testing.T) {
	for _, changesSOA := range []bool{false, true} {
		z := newSharedZone(t)
		change := z.setSOA("77")
		_, err := z.restore("", func(r *history.Restorer) (history.Plan, error) {
			z.run("add " + a1)
			if changesSOA {
				z.setSOA("88")
			}
			c, _ := history.FindChange(r.View, change)
			return r.UndoChange(&c)
		})
		if (err != nil) != changesSOA {
			t.Errorf("concurrent change of the SOA record: %v: %v", changesSOA, err)
		}
	}
}

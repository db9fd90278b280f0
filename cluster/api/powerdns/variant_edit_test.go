package powerdns

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/store/record"
)

func TestVariantEditChangesOnlyItsView(t *testing.T) {
	const text = `a 60 TXT "t"`
	const pool = "a 60 POOL 192.0.2.5"
	patch := (*variantEdit).patch
	replace := (*variantEdit).replace
	for _, tt := range []struct {
		rule, records          string
		edit                   func(*variantEdit, []rrset) ([]record.Op, error)
		request, want, refusal string
	}{
		{"a new name", "", patch, "REPLACE " + one, one, ""},
		{"other data", one + "; " + text, patch, "REPLACE " + two, two + "; " + text, ""},
		{"EXTEND starts with the default", one, patch, "EXTEND a - A 192.0.2.2", one + ",192.0.2.2", ""},
		{"PRUNE starts with the default", one + "; " + two, patch, "PRUNE " + one, two, ""},
		{"a hidden name", one, patch, "DELETE a - A", "", ""},
		{"a hidden type", one + "; " + text, patch, "DELETE a - A", text, ""},
		{"a replacement hides other names", "b 60 TXT t", replace, "REPLACE " + one, one, ""},
		{"a lease is not copied", one + "; " + text + " +lease", patch, "DELETE a - A", "", "permanent copy"},
		{"the addresses of a pool are not deleted", pool, patch, "DELETE a - A", "", "would still get"},
		{"an override does not uncover a pool", pool + "; a@office 60 A 192.0.2.1", patch, "DELETE a - A", "", "would still get"},
		{"a pool is hidden with its addresses", pool, patch, "DELETE a - A; DELETE a - POOL", "", ""},
		{"comments", one, patch, "REPLACE a - A #x", "", "cannot have comments"},
		{"another SOA", "", patch, "REPLACE @ 60 SOA a. b. 1 2 3 4 5", "", "the same in all views"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, tt.records)
			st.Must(record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
			zone, _ := st.State().FindZone(zonetest.Apex)
			inView := func(name string) string { return describeRRsets(rrsetsInView(st.State(), zone, "", name)) }
			before := inView("other")
			e := &variantEdit{state: st.State(), zone: zone, viewName: "office"}
			ops, err := tt.edit(e, parseRRsets(tt.request))
			if (err == nil) != (tt.refusal == "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
				t.Fatalf("got %v, want the refusal %q", err, tt.refusal)
			}
			if err != nil {
				return
			}
			change := record.Change{Pre: e.pre, Ops: ops}
			st.Commit(change)
			if got, other := inView("office"), inView("other"); got != tt.want || other != before {
				t.Errorf("got %q, want %q; in other views %q", got, tt.want, other)
			}
			if st.Try(change).Status != record.Refused {
				t.Error("the change does not require the previous VIEW records")
			}
			e.state = st.State()
			if ops, err := tt.edit(e, parseRRsets(tt.request)); len(ops) > 0 || err != nil {
				t.Errorf("a repeated request has ops %v, %v", ops, err)
			}
		})
	}
}

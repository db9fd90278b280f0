package powerdns

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
)

func TestVariantEditChangesOnlyItsView(t *testing.T) {
	const text = `a 60 TXT "t"`
	const pool = "a 60 POOL 192.0.2.5"
	patch := (*variantEdit).patch
	replace := (*variantEdit).replace

	tests := []struct {
		rule, records          string
		edit                   func(*variantEdit, []rrset) ([]record.Op, error)
		request, want, refusal string
	}{
		{rule: "a new name", records: "", edit: patch, request: "REPLACE " + one, want: one},
		{rule: "other data", records: one + "; " + text, edit: patch, request: "REPLACE " + two, want: two + "; " + text},
		{rule: "EXTEND starts with the default", records: one, edit: patch, request: "EXTEND a - A 192.0.2.2", want: one + ",192.0.2.2"},
		{rule: "PRUNE starts with the default", records: one + "; " + two, edit: patch, request: "PRUNE " + one, want: two},
		{rule: "a hidden name", records: one, edit: patch, request: "DELETE a - A", want: ""},
		{rule: "a hidden type", records: one + "; " + text, edit: patch, request: "DELETE a - A", want: text},
		{rule: "a replacement hides other names", records: "b 60 TXT t", edit: replace, request: "REPLACE " + one, want: one},
		{
			rule:    "a lease is not copied",
			records: one + "; " + text + " +lease",
			edit:    patch,
			request: "DELETE a - A",
			want:    "",
			refusal: "permanent copy",
		},
		{
			rule:    "the addresses of a pool are not deleted",
			records: pool,
			edit:    patch,
			request: "DELETE a - A",
			want:    "",
			refusal: "would still get",
		},
		{
			rule:    "an override does not uncover a pool",
			records: pool + "; a@office 60 A 192.0.2.1",
			edit:    patch,
			request: "DELETE a - A",
			want:    "",
			refusal: "would still get",
		},
		{rule: "a pool is hidden with its addresses", records: pool, edit: patch, request: "DELETE a - A; DELETE a - POOL", want: ""},
		{rule: "comments", records: one, edit: patch, request: "REPLACE a - A #x", want: "", refusal: "cannot have comments"},
		{
			rule:    "another SOA",
			records: "",
			edit:    patch,
			request: "REPLACE @ 60 SOA a. b. 1 2 3 4 5",
			want:    "",
			refusal: "the same in all views",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, tt.records)
			st.Must(record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
			zone, _ := st.State().FindZone(zonetest.Apex)
			inView := func(name string) string { return describeRRsets(rrsetsInView(st.State(), zone, "", name)) }
			before := inView("other")

			e := &variantEdit{state: st.State(), zone: zone, viewName: "office"}
			ops, err := tt.edit(e, parseRRsets(tt.request))
			if tt.refusal != "" {
				assert.ErrorContains(t, err, tt.refusal)
				return
			}
			require.NoError(t, err)

			change := record.Change{Pre: e.pre, Ops: ops}
			st.Commit(change)
			assert.Equal(t, tt.want, inView("office"))
			assert.Equal(t, before, inView("other"))
			assert.Equal(t, record.Refused, st.Try(change).Status, "the change must require the previous VIEW records")

			e.state = st.State()
			ops, err = tt.edit(e, parseRRsets(tt.request))
			require.NoError(t, err)
			assert.Empty(t, ops, "a repeated edit")
		})
	}
}

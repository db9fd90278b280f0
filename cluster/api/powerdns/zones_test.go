package powerdns

import (
	"net/http/httptest"
	"testing"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A caller with access rules does not see that a zone belongs to an invisible catalog zone.
func TestInvisibleCatalogIsOmitted(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n",
		"$ORIGIN catalog.test.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
	for _, set := range []struct {
		apex    record.Name
		setting string
	}{{record.MustName("catalog.test."), "catalog=producer"}, {record.MustName("example.org."), "member=catalog.test"}} {
		ops, err := zoneconfig.ParseSettings(set.apex, []string{set.setting})
		if err != nil {
			t.Fatal(err)
		}
		st.Must(ops...)
	}
	state := st.View()
	defer state.Close()
	z, _ := state.ZoneOf(record.MustName("example.org."))
	env := endpoint.NewEnv(&endpoint.Options{Rules: access.NewCache(access.NewSecret("")).At})
	c := endpoint.Call{Env: env, R: httptest.NewRequest("GET", "/", nil), Caller: operator.Caller{Role: tokens.Rules}}
	part := c.Restrict(state)
	if all, seen := newZoneInfo(state, z).Catalog, newZoneInfo(part, z).Catalog; all != "catalog.test." || seen != "" {
		t.Errorf("catalog %q, with access rules %q", all, seen)
	}
}

package powerdns

import (
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A caller with access rules does not see that a zone belongs to an invisible catalog zone.
func TestInvisibleCatalogIsOmitted(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n",
		"$ORIGIN catalog.test.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")

	configure := func(apex, setting string) {
		ops, err := zoneconfig.ParseSettings(record.MustName(apex), []string{setting})
		require.NoError(t, err)
		st.Must(ops...)
	}
	configure("catalog.test.", "catalog=producer")
	configure("example.org.", "member=catalog.test")

	state := st.View()
	defer state.Close()
	z, _ := state.ZoneOf(record.MustName("example.org."))
	env := endpoint.NewEnv(&endpoint.Options{Rules: access.NewCache(access.NewSecret("")).At})
	c := endpoint.Call{Env: env, R: httptest.NewRequest("GET", "/", nil), Caller: operator.Caller{Role: callers.Rules}}

	assert.Equal(t, "catalog.test.", newZoneInfo(state, z).Catalog)
	assert.Empty(t, newZoneInfo(c.Restrict(state), z).Catalog)
}

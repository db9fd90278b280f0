package api_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor/audit"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// batchOf returns a request with a list of items. %d in item is replaced by its number.
func batchOf(member, item string, count int) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprintf(item, i)
	}
	return fmt.Sprintf(`{%q:[%s]}`, member, strings.Join(items, ","))
}

func TestBatchesOfKeysAndRulesAreAddedWholeOrRefused(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}

	const (
		keysPath  = "/eider/v1/keys/import"
		rulesPath = "/eider/v1/rules/import"
		key       = `{"name":"k%d.","algorithm":"hmac-sha256","secret":"` + UpdateSecret + `"}`
		rule      = `{"zone":"zone.test.","key":"k%d.","allow":["transfer"]}`
		most      = audit.MaxNamedOps
	)
	api.CheckOwnerRequests(
		OwnerRequest{Rule: "no key", Method: "POST", Path: keysPath, Body: batchOf("keys", key, 0), Status: 422, Want: "1 to 8"},
		OwnerRequest{Rule: "many keys", Method: "POST", Path: keysPath, Body: batchOf("keys", key, most+1), Status: 422, Want: "1 to 8"},
		OwnerRequest{Rule: "two keys", Method: "POST", Path: keysPath, Body: batchOf("keys", key, 2), Status: 200},
		OwnerRequest{Rule: "the second key exists", Method: "GET", Path: "/eider/v1/keys", Status: 200, Want: `"name":"k1."`},
		OwnerRequest{Rule: "too many", Method: "POST", Path: rulesPath, Body: batchOf("rules", rule, most+1), Status: 422, Want: "1 to 8"},
		OwnerRequest{Rule: "a missing key", Method: "POST", Path: rulesPath, Body: batchOf("rules", rule, 3), Status: 404, Want: "k2"},
		OwnerRequest{Rule: "no rule is left", Method: "GET", Path: "/eider/v1/rules", Status: 200, Want: "[]"},
		OwnerRequest{Rule: "two rules", Method: "POST", Path: rulesPath, Body: batchOf("rules", rule, 2), Status: 200},
		OwnerRequest{Rule: "the second rule exists", Method: "GET", Path: "/eider/v1/rules", Status: 200, Want: `"key":"k1."`},
	)
}

package route

import (
	"encoding/json"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

func TestURL(t *testing.T) {
	r := Route{Path: "/v1/members/{act}"}
	for _, tt := range []struct {
		rule, want string
		q          url.Values
	}{
		{"parameter in the path", "/v1/members/join?id=4", url.Values{"act": {"join"}, "id": {"4"}}},
		{"escaped slash", "/v1/members/a%2Fb", url.Values{"act": {"a/b"}}},
	} {
		if got := r.URL(tt.q); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.rule, got, tt.want)
		}
	}
}

// Token has the same name as a type of another package.
type Token struct {
	Key []byte     `json:"key"`
	At  netip.Addr `json:"at,omitzero"`
}

func TestDescribe(t *testing.T) {
	doc := string(OpenAPI(DocumentInfo{Failure: struct{}{}, Security: Object{"bearer": Object{}}}, []*Route{
		{Method: "GET", Path: "/a", Role: callers.Read, Out: []tokens.Token{}, Status: 200},
		{Method: "POST", Path: "/a", Role: callers.Admin, In: Body{Of: Token{}, Max: 9}, Out: Body{Of: Token{}, Lines: true}, Status: 201},
		{Method: "GET", Path: "/b/{id}", Role: NoAuth, Query: []Parameter{{"q", "text"}}, Out: json.RawMessage{}, Status: 200},
	}))
	var parsed any
	if err := json.Unmarshal([]byte(doc), &parsed); err != nil {
		t.Fatal(err)
	}
	for rule, want := range map[string]string{
		"types with the same name": `"RouteToken":{"properties":{"at":{"type":"string"},` +
			`"key":{"type":["string","null"]}},"required":["key"],"type":"object"}`,
		"optional members of a request": `"TokenRequest":{"properties":{"at":{"type":["string","null"]}`,
		"lines":                         `"application/x-ndjson":{"schema":{"$ref":"#/components/schemas/RouteToken"}}`,
		"maximum length":                `"description":"at most 9 bytes"`,
		"path parameter":                `{"in":"path","name":"id","required":true`,
		"query parameter":               `{"description":"text","in":"query","name":"q"`,
		"no authentication":             `"security":[]`,
		"required role":                 `"Requires a token of role read or admin."`,
		"custom encoding":               `"content":{"application/json":{"schema":{}}}`,
		"time":                          `"expires":{"format":"date-time","type":"string"}`,
	} {
		if !strings.Contains(doc, want) {
			t.Errorf("%s: no %s in\n%s", rule, want, doc)
		}
	}
}

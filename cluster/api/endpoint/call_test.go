package endpoint

import (
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheEiderAPIRejectsUnknownMembers(t *testing.T) {
	const limit = 64
	for _, tt := range []struct {
		rule, body      string
		eider, powerDNS int
	}{
		{"a valid body", `{"list":[1,2]}`, 200, 200},
		{"null for a list", `{"list":null}`, 200, 200},
		{"an unknown member", `{"lists":[]}`, 422, 200},
		{"a wrong type", `{"list":["1"]}`, 422, 422},
		{"a truncated body", `{"list":[1`, 400, 400},
		{"a second value", `{} {}`, 400, 400},
		{"a long body", strings.Repeat(" ", limit) + "{}", 413, 413},
	} {
		for path, want := range map[string]int{EiderPath + "/changes": tt.eider, "/api/v1/servers": tt.powerDNS} {
			request := httptest.NewRequest(http.MethodPost, path, strings.NewReader(tt.body))
			c := Call{W: httptest.NewRecorder(), R: request, bodyLimit: limit, bodyHash: sha256.New()}
			var body struct{ List BoundedList[int] }
			err := c.ReadJSON(&body)
			assert.Equal(t, want, responseStatus(t, err), "%s at %s: %v", tt.rule, path, err)
		}
	}
}

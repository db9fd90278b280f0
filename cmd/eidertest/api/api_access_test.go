package api_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Tokens, users, keys and access rules can be created, listed and removed over HTTP on any node.
// The audit log names the actor.
func TestAccessOverHTTP(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	token := APIToken(t, c, "robot", "admin")
	const prefix = "/eider/v1"
	secret := strings.Repeat("YWJj", 24)
	chosen := `{"algorithm":"hmac-sha512","secret":"` + secret + `"}`
	for i, tt := range []struct {
		rule, method, path, body string
		status                   int
		want                     string
	}{
		{"a token", "POST", prefix + "/tokens", `{"name":"acme","role":"rules","life":"24h"}`, 201, `"token":"eider_`},
		{"a duplicate token name", "POST", prefix + "/tokens", `{"name":"acme","role":"read"}`, 422, "already"},
		{"an unknown role", "POST", prefix + "/tokens", `{"name":"odd","role":"root"}`, 422, "invalid role"},
		{"tokens", "GET", prefix + "/tokens", "", 200, `"name":"acme"`},
		{"a key", "POST", prefix + "/keys", `{"name":"ddns","algorithm":"hmac-sha256"}`, 201, `"secret":"`},
		{"keys", "GET", prefix + "/keys", "", 200, `"name":"ddns."`},
		{"a key's secret", "GET", prefix + "/keys/ddns", "", 200, `"secret":"`},
		{"a chosen secret", "POST", prefix + "/keys/ddns/rotate", chosen, 200, `"algorithm":"hmac-sha512"`},
		{"the same secret", "POST", prefix + "/keys/ddns/rotate", chosen, 422, "already has this secret"},
		{"a dry run of a rotation", "POST", prefix + "/keys/ddns/rotate?dry_run=1", `{}`, 200, ""},
		{"the chosen secret is stored", "GET", prefix + "/keys/ddns", "", 200, secret},
		{"a rotation keeps the algorithm", "POST", prefix + "/keys/ddns/rotate", `{}`, 200, `"algorithm":"hmac-sha512"`},
		{"a rotation of no key", "POST", prefix + "/keys/none/rotate", `{}`, 404, "key none"},
		{
			"a rule for the token", "POST", prefix + "/rules",
			`{"zone":"zone.test","token":"acme","allow":["update"],"owner":"exact:www.zone.test","types":["A"]}`, 201, `"id":1`,
		},
		{
			"a rule for an unknown token", "POST", prefix + "/rules",
			`{"zone":"zone.test","token":"none","allow":["update"]}`, 404, "create it first",
		},
		{
			"a rule for the key", "POST", prefix + "/rules",
			`{"zone":"zone.test","key":"ddns","allow":["update"],"owner":"any"}`, 201, `"id":2`,
		},
		{"rules", "GET", prefix + "/rules", "", 200, `"token":"acme"`},
		{"rules that allow changing an A record", "GET", prefix + "/may?name=www.zone.test.&type=A", "", 200, `--token acme`},
		{
			"rules that allow changing a TXT record", "GET", prefix + "/may?name=www.zone.test.&type=TXT", "", 200,
			`"rules":[{"rule":{"id":2,`,
		},
		{"rules for a name outside of all zones", "GET", prefix + "/may?name=www.else.test.&type=A", "", 404, "no zone"},
		{"remove a rule", "DELETE", prefix + "/rules/2", "", 204, ""},
		{"an invalid rule ID", "DELETE", prefix + "/rules/x", "", 404, "invalid rule ID"},
		{"remove a key", "DELETE", prefix + "/keys/ddns", "", 204, ""},
		{"a user", "POST", prefix + "/people", `{"name":"alice","role":"read"}`, 201, `/ui/#invite=eider_`},
		{"users", "GET", prefix + "/people", "", 200, `"password":false`},
		{"a new invitation link", "POST", prefix + "/people/alice/reset", "", 200, `/ui/#invite=eider_`},
		{"an unknown user", "POST", prefix + "/people/bob/reset", "", 404, "does not exist"},
		{"remove the user", "DELETE", prefix + "/people/alice", "", 204, ""},
		{"remove the token", "DELETE", prefix + "/tokens/acme", "", 204, ""},
		{"remove the token again", "DELETE", prefix + "/tokens/acme", "", 404, "does not exist"},
	} {
		status, text, _ := (APIClient{T: t, Node: c.Nodes[i%3], Token: token}).Do(tt.method, tt.path, tt.body)
		assert.Equal(t, tt.status, status, tt.rule)
		assert.Contains(t, text, tt.want, tt.rule)
	}
	testenv.Until(t, "the audit log names the creator of the user", func() bool {
		log := c.Nodes[0].Log() + c.Nodes[1].Log() + c.Nodes[2].Log()
		return strings.Contains(log, `who="token robot"`) && strings.Contains(log, "person 1 alice")
	})
}

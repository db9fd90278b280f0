package api_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// A preview shows the automatic PTR records that follow a change.
func TestPreviewShowsAutomaticPTRRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "a.test")
	Run(t, c, "record", "add", "www.a.test", "A", "198.51.100.1")
	Run(t, c, "zone", "create", "100.51.198.in-addr.arpa")
	const enable = `{"do":"set-zone","name":"100.51.198.in-addr.arpa.","settings":{"reverse":"auto"}}`
	expect := func(step, want string) {
		t.Helper()
		if got := Run(t, c, "api", "POST", "/eider/v1/changes?dry_run=1", `{"ops":[`+step+`]}`); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", step, got, want)
		}
	}
	expect(enable, "1.100.51.198.in-addr.arpa. PTR www.a.test. is generated")
	Run(t, c, "zone", "set", "100.51.198.in-addr.arpa", "reverse=auto")
	expect(`{"do":"add","name":"new.a.test.","type":"A","records":["198.51.100.2"]}`,
		"2.100.51.198.in-addr.arpa. PTR new.a.test. is generated")
}

// The preview of a token that is limited to its own records shows no others.
func TestPreviewOfLimitedToken(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "a.test")
	Run(t, c, "record", "add", "www.a.test", "TXT", secretWord)
	out := Run(t, c, "token", "add", "robot", "--role", "rules")
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	Run(t, c, "acl", "add", "--zone", "a.test", "--token", "robot", "--allow", "update", "--name", "any", "--own", "--shared")
	const body = `{"ops":[{"do":"add","name":"www.a.test.","type":"TXT","records":["\"mine\""]}],
		"expect":[{"name":"www.a.test.","type":"TXT","version":"none"}]}`
	status, got, _ := APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("POST", "/eider/v1/changes?dry_run=1", body)
	if !strings.Contains(got, `"records":["\"mine\""]`) || strings.Contains(got, secretWord) {
		t.Errorf("the preview returned %d %s, want the token's own record and no secret", status, got)
	}
}

package client_test

import (
	"crypto/rand"
	"errors"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

func connectAs(t *testing.T, token string) *client.Client {
	// Without a call of Run in a test, `go test` would keep its result after a change of the node's source.
	must(cluster.Run("version"))

	o := prod
	o.Token = token
	c := must(client.Connect(t.Context(), o))
	t.Cleanup(c.Close)
	return c
}

func errorOf[T any](_ T, err error) error { return err }

func TestListedRecordsAreValidArguments(t *testing.T) {
	ctx := t.Context()
	c := connectAs(t, prod.Token+"\n") // as read from a file
	must(c.AddRecord(ctx, "child.example.org NS ns.example.net"))

	for selector, data := range map[string]string{
		"Text.example.org TXT":      `"a; b" "\"\255"`,
		"*.bücher.example.org AAAA": "2001:db8::1",
		`a\@b.example.org TYPE999`:  `\# 0`,
		"child.example.org DS":      "1 13 2 " + strings.Repeat("AB", 32),
	} {
		t.Run(selector, func(t *testing.T) {
			must(c.AddRecord(ctx, selector+" "+data))
			listed := must(c.ListRecords(ctx, selector))

			report, err := c.SetRecords(ctx, listed, client.IfUnchanged(selector, listed))
			require.NoError(t, err)
			assert.Equal(t, "UNCHANGED", report.Status)
			assert.Contains(t, must(c.ListRecords(ctx, strings.Fields(selector)[0])), listed[0])

			must(c.RemoveRecords(ctx, selector))
			assert.Empty(t, must(c.ListRecords(ctx, selector)))
		})
	}
}

func TestRefusalsAreErrorsAndChangeNothing(t *testing.T) {
	const name, set, other = "r.example.org", "r.example.org A", "r.example.org 60 A 192.0.2.2"
	stored := []string{"r.example.org. 60 A 192.0.2.1"}
	ctx := t.Context()
	c := connectAs(t, prod.Token)
	id := strings.ToLower(rand.Text())
	must(c.SetRecords(ctx, stored))
	reader := connectAs(t, must(c.AddToken(ctx, "r"+id, callers.Read, 0)).Token)
	must(client.RouteTransaction.Call(ctx, c, url.Values{"owner": {"dhcp"}}, client.Transaction{Ops: []client.Step{
		{Do: "add", Name: "pc.example.org.", Type: "A", Records: []string{"192.0.2.9"}},
	}}))
	wrongToken := prod
	wrongToken.Token = "wrong"
	const notSent = "not sent"
	for _, tt := range []struct {
		rule, code string
		err        error
	}{
		{"other data", client.CodePreconditionFailed, errorOf(c.RemoveRecords(ctx, set, client.IfUnchanged(set, []string{other})))},
		{"an empty list", client.CodePreconditionFailed, errorOf(c.AddRecord(ctx, other, client.IfUnchanged(set, nil)))},
		{"another owner", client.CodeOverrideRequired, errorOf(c.RemoveRecords(ctx, "pc.example.org A"))},
		{"a rule of DNS", "invalid", errorOf(c.AddRecord(ctx, name+" CNAME example.net"))},
		{"no zone", "not_found", errorOf(c.AddRecord(ctx, "a.example.net A 192.0.2.1"))},
		{"no permission", "forbidden", errorOf(reader.AddRecord(ctx, other))},
		{"a wrong token", "unauthorized", errorOf(client.Connect(ctx, wrongToken))},
		{"no address", notSent, errorOf(client.Connect(ctx, client.Options{}))},
		{"a token without a CA", notSent, errorOf(client.Connect(ctx, client.Options{Addresses: prod.Addresses, Token: prod.Token}))},
		{"an unknown context", notSent, errorOf(client.ConnectNamed(ctx, ""))},
		{"no records", notSent, errorOf(c.SetRecords(ctx, nil))},
		{"two RRsets", notSent, errorOf(c.SetRecords(ctx, []string{other, "s.example.org A 192.0.2.3"}))},
		{"two TTLs", notSent, errorOf(c.SetRecords(ctx, []string{other, name + " 5 A 192.0.2.3"}))},
		{"two lines", notSent, errorOf(c.AddRecord(ctx, name+" TXT a\n"+other))},
		{"no type", notSent, errorOf(c.RemoveRecords(ctx, name))},
		{"setting a view", notSent, errorOf(c.SetRecords(ctx, []string{name + "@office A 192.0.2.3"}))},
		{"removing from a view", notSent, errorOf(c.RemoveRecords(ctx, name+"@office A"))},
		{"an empty precondition", notSent, errorOf(c.AddRecord(ctx, other, client.Precondition{}))},
		{"the absence of one record", notSent, errorOf(c.AddRecord(ctx, other, client.IfAbsent(other)))},
		{"records of another RRset", notSent, errorOf(c.AddRecord(ctx, other, client.IfUnchanged(name+" MX", stored)))},
	} {
		code := notSent
		if refused, ok := errors.AsType[*client.RefusedError](tt.err); ok {
			code = refused.Code
		}
		require.Error(t, tt.err, tt.rule)
		assert.Equal(t, tt.code, code, tt.rule)
	}
	assert.Equal(t, stored, must(reader.ListRecords(ctx, name)))
}

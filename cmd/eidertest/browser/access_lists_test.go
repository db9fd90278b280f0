package browser_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

var accessEntries = flag.Int("access-entries", 150, "number of tokens, users, keys and rules of TestLongManyAccessEntries")

// The Access page shows the start of long lists, and its search finds the rest.
func TestLongManyAccessEntries(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, err := eidertest.New(eider, t.TempDir(), 1, map[string]any{"secret_file": "secret.key"})
	must(t, err)
	t.Cleanup(c.StopAll)
	runEider(t, c, "key", "init-secret")
	must(t, c.StartAll())
	runEider(t, c, "cluster", "wait", "--timeout", "60s")
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()
	token, err := node.AddToken(t.Context(), "alice", tokens.Admin, 0)
	must(t, err)
	for i := range *accessEntries - 1 { // one more token exists, and one more rule follows
		name := fmt.Sprintf("h%04d.zone.test", i)
		_, errToken := node.AddToken(t.Context(), name, tokens.Rules, 0)
		_, errUser := node.AddUser(t.Context(), name, tokens.Rules)
		_, errKey := node.AddKey(t.Context(), client.Key{Name: name, Algorithm: "hmac-sha256", Secret: strings.Repeat("A", 44)})
		_, errRule := node.AddRule(t.Context(), access.Rule{Zone: record.MustName("zone.test."), Token: name, Allow: access.Update})
		if errToken != nil || errUser != nil || errKey != nil || errRule != nil {
			t.Fatalf("adding the token: %v, the user: %v, the key: %v, the rule: %v; want no errors", errToken, errUser, errKey, errRule)
		}
	}
	admin := openSignedIn(t, b, c.Nodes[0], token.Token)
	timed := func(what string, f func()) {
		start := time.Now()
		f()
		t.Logf("%s: %v", what, time.Since(start).Round(time.Millisecond))
	}
	timed("open the page", func() {
		admin.navigate("#/access")
		admin.waitForText("100 of ")
	})
	last := fmt.Sprintf("h%04d", *accessEntries-2)
	admin.wantNoText(last)
	timed("search", func() {
		admin.typeInto(".search input", last)
		admin.waitForText(last + ".zone.test")
	})
	timed("add a rule", func() {
		admin.click("Add rule")
		admin.selectOption("dialog [name=who]", "token *")
		admin.selectOption("dialog [name=scope]", "self")
		admin.typeInto("dialog [name=zone]", "a.test, b.test c.test,"+last+".test\n")
		admin.confirmWarning("a.test")
		admin.waitForText(last + ".test and 3 other zones")
	})
	admin.inspect("many-access-entries")
	if out := runEider(t, c, "acl", "list"); !strings.Contains(out, "--zone a.test.,b.test.,c.test.,"+last+".test. --token '*'") {
		t.Errorf("the rule is missing: %s", out)
	}
	admin.wantNoErrors()
}

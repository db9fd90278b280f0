package browser_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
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
	c := startSingleNode(t)
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()

	token, err := node.AddToken(t.Context(), "alice", callers.Admin, 0)
	require.NoError(t, err)
	for i := range *accessEntries - 1 { // one more token exists, and one more rule follows
		name := fmt.Sprintf("h%04d.zone.test", i)
		_, err = node.AddToken(t.Context(), name, callers.Rules, 0)
		require.NoError(t, err)
		_, err = node.AddUser(t.Context(), name, callers.Rules)
		require.NoError(t, err)
		_, err = node.AddKey(t.Context(), client.Key{Name: name, Algorithm: "hmac-sha256", Secret: strings.Repeat("A", 44)})
		require.NoError(t, err)
		_, err = node.AddRule(t.Context(), access.Rule{Zone: record.MustName("zone.test."), Token: name, Allow: access.Update})
		require.NoError(t, err)
	}

	admin := openSignedIn(t, b, c.Nodes[0], token.Token)

	admin.then("the page shows the start of each list", func() {
		admin.navigate("#/access")
		admin.waitForText("100 of ")
	})

	last := fmt.Sprintf("h%04d", *accessEntries-2)

	admin.then("the search finds the rest", func() {
		admin.wantNoText(last)
		admin.typeInto(".search input", last)
		admin.waitForText(last + ".zone.test")
	})

	admin.then("a rule for many zones names the searched one first", func() {
		admin.click("Add rule")
		admin.selectOption("dialog [name=who]", "token *")
		admin.selectOption("dialog [name=scope]", "self")
		admin.typeInto("dialog [name=zone]", "a.test, b.test c.test,"+last+".test\n")
		admin.confirmWarning("a.test")
		admin.waitForText(last + ".test and 3 other zones")
	})

	admin.inspect("many-access-entries")
	out := runEider(t, c, "acl", "list")
	assert.Contains(t, out, "--zone a.test.,b.test.,c.test.,"+last+".test. --token '*'", "the rule is missing")
	assert.Contains(t, out, "--token '*' --allow update --narrow --name self")

	admin.wantNoErrors()
}

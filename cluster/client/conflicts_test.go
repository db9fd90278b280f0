package client_test

import (
	"crypto/rand"
	"errors"
	"net/netip"
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
)

func codeOf(err error) string {
	if refused, ok := errors.AsType[*client.RefusedError](err); ok {
		return refused.Code
	}
	check(err)
	return ""
}

func transact(t *testing.T, c *client.Client, params url.Values, steps ...client.Step) {
	must(client.RouteTransaction.Call(t.Context(), c, params, client.Transaction{Ops: steps}))
}

func TestPreconditionsCompareWhatIsListed(t *testing.T) {
	const reverse = "113.0.203.in-addr.arpa."
	ctx := t.Context()
	c := connectAs(t, prod.Token)
	must(client.RouteSetView.Call(ctx, c, nil, record.ClientView{
		Name: "office", Prefixes: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")},
	}))

	transact(t, c, nil, client.Step{Do: "create-zone", Name: "p.test."},
		client.Step{Do: "create-zone", Name: reverse, Settings: map[string]string{"reverse": "auto"}},
		client.Step{Do: "add", Name: "view.p.test.", Type: "VIEW", Records: []string{"office 60 A 10.0.0.1"}},
		client.Step{Do: "add", Name: "host.p.test.", Type: "VIEW", Records: []string{"office 60 POOL 10.0.0.2"}})
	defer transact(t, c, nil, client.Step{Do: "delete-zone", Name: "p.test."}, client.Step{Do: "delete-zone", Name: reverse})

	for _, text := range []string{
		"pool.p.test 60 POOL 192.0.2.1 192.0.2.2 2001:db8::1", "weights.p.test POOL 192.0.2.1*3 192.0.2.2*1",
		"host.p.test A 203.0.113.1", "p.test ALIAS host.p.test",
		"off.p.test A 192.0.2.1", "half.p.test A 192.0.2.1", "half.p.test A 192.0.2.2",
	} {
		must(c.AddRecord(ctx, text))
	}

	for _, name := range []string{"off.p.test.", "half.p.test."} {
		transact(t, c, nil, client.Step{Do: "disable", Name: name, Type: "A", Records: []string{"192.0.2.1"}})
	}
	codeWith := func(p client.Precondition) string { return codeOf(errorOf(c.AddRecord(ctx, "other.p.test TXT a", p))) }

	t.Run("an RRset exists if it is listed", func(t *testing.T) {
		for selector, exists := range map[string]bool{
			"pool.p.test A": true, "pool.p.test AAAA": true, "pool.p.test POOL": true, "weights.p.test A": true,
			"p.test A": true, "p.test AAAA": false, "p.test ALIAS": true, "p.test SOA": true,
			"view.p.test A": false, "host.p.test A": true, "off.p.test A": false, "half.p.test A": true, "1." + reverse + " PTR": true,
		} {
			var listed []string
			check(eidertest.Until("the list of "+selector, func() bool {
				listed = must(c.ListRecords(ctx, selector))
				return len(listed) > 0 == exists
			}))
			assert.Empty(t, codeWith(client.IfUnchanged(selector, listed)), "IfUnchanged(%q)", selector)
			assert.Equal(t, exists, codeWith(client.IfAbsent(selector)) == client.CodePreconditionFailed, "IfAbsent(%q)", selector)
		}
	})

	t.Run("generated addresses can be compared, but not written", func(t *testing.T) {
		const pool = "pool.p.test A"
		old := must(c.ListRecords(ctx, pool))
		_, err := c.SetRecords(ctx, old, client.IfUnchanged(pool, old))
		assert.Equal(t, "invalid", codeOf(err), "writing generated addresses back")

		must(c.RemoveRecords(ctx, "pool.p.test POOL", client.IfUnchanged(pool, old)))
		assert.Equal(t, client.CodePreconditionFailed, codeWith(client.IfUnchanged(pool, old)), "after the removal of the pool")
	})

	t.Run("a name outside all zones has no records", func(t *testing.T) {
		assert.Empty(t, must(c.ListRecords(ctx, "no-zone.test A")))
	})
}

func TestRefusalsAdviseNoFlags(t *testing.T) {
	ctx := t.Context()
	c := connectAs(t, prod.Token)
	zone := rand.Text() + ".test."
	asOwner := url.Values{"owner": {"dhcp"}}
	transact(t, c, nil, client.Step{Do: "create-zone", Name: zone})
	transact(t, c, asOwner, client.Step{Do: "add", Name: zone, Type: "A", Records: []string{"192.0.2.1"}})
	_, err := c.RemoveRecords(ctx, zone+" A")
	require.Error(t, err)
	assert.Regexp(t, `belongs to "dhcp"; make the change as that owner$`, err.Error())
	transact(t, c, asOwner, client.Step{Do: "delete", Name: zone, Type: "A"})
}

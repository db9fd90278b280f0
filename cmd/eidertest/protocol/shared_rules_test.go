package protocol_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestRulesShareNamesAndImposeLeases(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 1)
	node := c.Nodes[0]
	Run(t, c, "key", "add", "dhcp", "--secret", UpdateSecret)
	const rule = "acl add --zone zone.test --key dhcp --allow update "
	MustFail(t, c, "add --allow update --own", append(strings.Fields(rule+"--shared"), "-c", c.Config)...)
	Run(t, c, strings.Fields(rule+"--own --expires 1h")...)
	dhcp := KeyClient{T: t, Node: node, Key: "dhcp"}
	got := dhcp.Update(&dns.EDNS0_UL{Lease: 7200}, dns.RcodeSuccess, "", "+long A 192.0.2.1")
	require.NotNil(t, got)
	assert.EqualValues(t, 3600, got.Lease)
	dhcp.Update(nil, dns.RcodeSuccess, "", "+host A 192.0.2.1")
	assert.Contains(t, Run(t, c, "record", "list", "host.zone.test"), "owner=key:dhcp expires=", "no lease")

	dhcp.Update(nil, dns.RcodeRefused, "has records of others", "+www TXT own")
	const warning = "key:dhcp cannot change www.zone.test. TXT "
	out := Run(t, c, "cluster", "status")
	assert.Contains(t, out, warning, "the status lacks the conflict")
	assert.Contains(t, out, "eider owner set", "the status lacks the conflict")
	CheckShownOutput(t, "conflict", Run(t, c, "cluster", "status"))
	assert.Equal(t, 1, MetricValue(t, node, `eider_unresolved_conflicts{writer="key:dhcp"}`))
	Run(t, c, strings.Fields(rule+"--own --shared --type TXT")...)
	out = Run(t, c, "acl", "list")
	assert.Contains(t, out, "--own --expires 1h", "rules")
	assert.Contains(t, out, "--own --shared", "rules")
	dhcp.Update(nil, dns.RcodeSuccess, "", "+www TXT own", "+other TXT own")
	assert.NotContains(t, Run(t, c, "cluster", "status"), warning, "the status has the resolved conflict")
	dhcp.Update(nil, dns.RcodeRefused, "has records of others", "+www AAAA 2001:db8::1")

	Run(t, c, strings.Fields(rule+"--own --expires 1s --name short.zone.test")...)
	dhcp.Update(nil, dns.RcodeSuccess, "", "+short A 192.0.2.1")
	testenv.Until(t, "the record expires", func() bool {
		return !strings.Contains(Run(t, c, "record", "list", "--zone", "zone.test"), "short")
	})
}

func TestLimitedTokenSkipsAliasesAndHasNoNotesOfOthers(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	limited := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "k8s", "rules")}
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "all", "admin")}
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "k8s", "--allow", "update", "--own",
		"--name", "subtree:k.zone.test", "-n", "0")
	set := func(name, typ, content string) string {
		return fmt.Sprintf(`{"name":"%s.zone.test.","type":%q,"ttl":60,"changetype":"REPLACE","records":[{"content":%q}]}`,
			name, typ, content)
	}
	patch := func(sets ...string) string { return `{"rrsets":[` + strings.Join(sets, ",") + `]}` }

	withAlias := patch(set("k", "ALIAS", "www.zone.test."), set("a.k", "A", "192.0.2.1"))
	limited.CheckOwnerRequests(
		OwnerRequest{Rule: "an ALIAS", Method: "PATCH", Path: OwnersZonePath, Body: withAlias, Status: 204, Want: "--type ALIAS"},
		OwnerRequest{
			Rule:   "an ALIAS at another name",
			Method: "PATCH",
			Path:   OwnersZonePath,
			Body:   patch(set("x", "ALIAS", "www.zone.test.")),
			Status: 403,
			Want:   "",
		},
		OwnerRequest{
			Rule:   "a POOL",
			Method: "PATCH",
			Path:   OwnersZonePath,
			Body:   patch(set("k", "POOL", "192.0.2.1")),
			Status: 403,
			Want:   "",
		},
	)

	// The token replaces an RRset to which another has added a disabled record and a comment.
	standby := patch(`{"name":"a.k.zone.test.","type":"A","ttl":60,"changetype":"EXTEND",` +
		`"records":[{"content":"192.0.2.50","disabled":true}],"comments":[{"content":"standby","account":"all"}]}`)
	admin.CheckOwnerRequests(OwnerRequest{Rule: "a standby", Method: "PATCH", Path: OwnersZonePath, Body: standby, Status: 204, Want: ""})
	limited.CheckOwnerRequests(OwnerRequest{
		Rule:   "a replacement",
		Method: "PATCH",
		Path:   OwnersZonePath,
		Body:   patch(set("a.k", "A", "192.0.2.2")),
		Status: 204,
		Want:   "",
	})

	_, own, _ := limited.Do("GET", OwnersZonePath, "")
	_, all, _ := admin.Do("GET", OwnersZonePath, "")
	for _, text := range []string{"192.0.2.50", "standby"} {
		assert.NotContains(t, own, text)
		assert.Contains(t, all, text)
	}
	assert.Contains(t, own, "192.0.2.2")
	assert.NotContains(t, all, "ALIAS")
}

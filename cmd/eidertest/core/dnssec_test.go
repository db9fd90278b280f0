package core_test

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// One command signs a zone. It stays validly signed on every node after changes through any
// interface.
func TestZoneStaysSigned(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 3, "on")
	VerifyZone(t, c, "signed")

	WantLine(t, FollowerOf(t, c), "ADD: new.deep.er.example.org 300 A 192.0.2.9", "OK")
	VerifyZone(t, c, "an added record")

	Run(t, c, "key", "add", "ddns", "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "example.org", "--key", "ddns", "--allow", "update")
	addr, port, err := net.SplitHostPort(FollowerOf(t, c).Query)
	require.NoError(t, err)
	key := WriteFile(t, filepath.Join(t.TempDir(), "key"), Run(t, c, "key", "export", "ddns"))

	out, err := RunProgram(t, nil, "server "+addr+" "+port+
		"\nzone example.org\nupdate add dyn.example.org 60 TXT \"by UPDATE\"\n"+
		"update delete www.example.org AAAA\nupdate delete mail.example.org\nsend\n",
		RequireProgram(t, "nsupdate", "Debian: bind9-dnsutils"), "-k", key)
	require.NoError(t, err, "nsupdate: %s", out)
	VerifyZone(t, c, "an UPDATE")

	WantLines(t, FollowerOf(t, c), "BEGIN", "ADD: a.example.org 60 A 192.0.2.1",
		"ADD: sub.example.org 60 NS ns1.example.org", "REMOVE: host.deep.example.org A", "COMMIT")
	VerifyZone(t, c, "a transaction")
	serial := ZoneSerial(t, c.Nodes[0], "example.org.")

	Run(t, c, "zone", "load", "--force", "example.org="+ExampleZoneFile(t))
	VerifyZone(t, c, "a load")

	Run(t, c, "zone", "rollback", "example.org", fmt.Sprint(serial))
	VerifyZone(t, c, "a rollback")
	WaitData(t, c.Nodes[1], "a.example.org.", dns.TypeA, "192.0.2.1")

	c.Nodes[LeaderIndex(t, c)].Kill()
	WantLine(t, RunningFollower(t, c), "ADD: later.example.org 300 A 192.0.2.9", "OK")
	VerifyZone(t, c, "a record added under a new leader")

	Run(t, c, "zone", "delete", "--force", "example.org")
	Run(t, c, "zone", "create", "example.org")
	Run(t, c, "zone", "rollback", "--force=replace", "example.org", fmt.Sprint(serial))
	out = Run(t, c, "zone", "dump", "example.org")
	assert.Contains(t, out, "a.example.org.", "recreated without DNSSEC and rolled back")
	assert.NotContains(t, out, "RRSIG")
	assert.NotContains(t, out, "DNSKEY")
}

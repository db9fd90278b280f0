package migration_test

import (
	"strings"

	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

const nsdBaseConfig = `server:
  ip-address: 127.0.0.1
  port: PORT
  username: ""
  chroot: ""
  zonesdir: "DIR"
  database: ""
  pidfile: ""
  xfrdfile: "DIR/xfrd"
  xfrdir: "DIR"
  zonelistfile: "DIR/zonelist"
  rrl-ratelimit: 0
remote-control:
  control-enable: no
`

// nsdImportCases are typical nsd.conf files.
var nsdImportCases = []importCase{
	{
		name: "patterns and BLOCKED", make: otherservers.NSD, zones: []string{"a.nsd.test", "b.nsd.test"},
		keys: []string{"nsd-a"}, owners: []string{"www"},
		files: map[string]string{"a.nsd.test.zone": genericZone, "nsd/b": genericZone, "nsd.conf": nsdBaseConfig + `
key:
  name: nsd-a
  algorithm: sha256
  secret: "SECRET"
pattern:
  name: "base"
  zonefile: "%s.zone"
  provide-xfr: 127.0.0.0/24 nsd-a
  provide-xfr: 127.0.0.2 BLOCKED
pattern:
  name: "inner"
  include-pattern: "base"
  allow-query: 127.0.0.0&255.255.255.0 NOKEY
  allow-query: 127.0.0.2 BLOCKED
  allow-query: 127.9.9.0/24 nsd-a
zone:
  name: "a.nsd.test"
  include-pattern: "inner"
zone:
  name: b.nsd.test.
  include-pattern: "base"
  zonefile: "nsd/b"
`},
	},
	{
		name: "example from the NSD manual", make: otherservers.NSD, zones: []string{"manual.nsd.test"},
		keys: []string{"tsig.manual"}, owners: []string{"www"},
		files: map[string]string{
			"manual/z":  strings.TrimPrefix(genericZone, "$TTL 300\n"),
			"keys.conf": "key:\n\tname: \"tsig.manual.\"\n\talgorithm: hmac-sha256\n\tsecret: \"SECRET\"\n",
			"nsd.conf": `include: "DIR/keys.conf"
` + nsdBaseConfig + `
tls-auth:
	name: upstream
	auth-domain-name: ns1.example.net
zone:
	# this server is primary, 127.0.0.99 is a secondary
	name: manual.nsd.test
	zonefile: manual/z
	notify: 127.0.0.99@5399 tsig.manual.
	provide-xfr: 127.0.0.0/16 tsig.manual.
	provide-xfr: 127.0.1.1 NOKEY
	outgoing-interface: 127.0.0.1
zone:
	name: "second.nsd.test"
	zonefile: "second"
	allow-notify: 127.0.0.99 NOKEY
	request-xfr: AXFR 127.0.0.99@5399 tsig.manual.
	request-xfr: 127.0.0.98@8530 NOKEY upstream
	provide-xfr: 127.0.0.1 NOKEY
`,
		}, wantOutput: []string{"second.nsd.test. secondary primaries=127.0.0.99@5399%tsig.manual,tls://127.0.0.98@8530#ns1.example.net"},
	},
	{
		name: "all queries blocked", make: otherservers.NSD, zones: []string{"shut.nsd.test", "asked.nsd.test"}, owners: []string{"www"},
		files: map[string]string{"z1": genericZone, "z2": genericZone, "z3": genericZone, "nsd.conf": nsdBaseConfig + `
zone:
  name: shut.nsd.test
  zonefile: z1
  allow-query: 0.0.0.0/0 BLOCKED
  allow-query: ::0/0 BLOCKED
zone:
  name: asked.nsd.test
  zonefile: z2
  provide-xfr: 127.0.0.1@9 NOKEY
`},
	},
}

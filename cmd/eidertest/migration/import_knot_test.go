package migration_test

import (
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// knotImportZone is the content of most zones in these cases.
const knotImportZone = "$TTL 300\n@ SOA ns1 hostmaster 2024010107 3600 900 1209600 300\n  NS ns1\n" +
	"ns1 A 192.0.2.1\nwww A 192.0.2.2\n*.wild TXT \"any thing\"\n"

// knotBaseConfig is common to all cases.
const knotBaseConfig = `server:
    listen: 127.0.0.1@PORT
    rundir: "DIR"
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
log:
  - target: stderr
    any: info
database:
    storage: DIR
key:
  - id: k1
    algorithm: hmac-sha256
    secret: SECRET
  - id: k2
    algorithm: hmac-sha256
    secret: SECRET
`

var knotImportCases = []multiZoneImportCase{
	{
		name: "Knot: ACLs, first match wins", Make: otherservers.Knot,
		files: map[string]string{"all.zone": knotImportZone, "knot.conf": knotBaseConfig + `remote:
  - id: secondary
    address: [127.0.0.2, "127.0.0.3@5353"]
    key: k1
  - id: plain
    address: 127.9.9.9
remotes:
  - id: secondaries
    remote: [secondary, plain]
acl:
  - id: to_secondaries
    remote: secondaries
    action: transfer
  - id: blocked
    address: 127.0.0.2
    deny: on
  - id: blocked_key
    key: k1
    action: [transfer, update]
    deny: On
  - id: local
    address: [127.0.0.0/24, 127.0.1.0-127.0.1.3]
    action: [transfer, update]
  - id: any_key
    key: [k1, k2]
    action: [transfer, update]
  - id: nothing
    key: k2
  - id: hosts
    key: k1
    action: update
    update-type: [A, AAAA]
  - id: dyn
    key: k2
    action: update
    update-owner: name
    update-owner-name: [dyn]
  - id: below_dyn
    key: k2
    action: update
    update-owner: name
    update-owner-match: sub
    update-owner-name: [dyn]
  - id: own_name
    key: k1
    action: update
    update-owner: key
    update-owner-match: equal
  - id: apex
    address: 127.0.0.1
    action: update
    update-owner: zone
    update-owner-match: equal
  - id: not_dyn
    key: k2
    action: update
    update-owner: name
    update-owner-name: dyn
    deny: on
  - id: not_txt
    key: k1
    action: update
    update-type: TXT
    deny: on
template:
  - id: default
    storage: DIR
    file: all.zone
    zonefile-sync: -1
    journal-content: none
    acl: any_key
zone:
  - domain: secondaries.knot.test
    acl: to_secondaries
  - domain: blocked.knot.test
    acl: [blocked, local, any_key]
  - domain: blocked-key.knot.test
    acl: [blocked_key, any_key]
  - domain: local.knot.test
    acl: local
  - domain: template.knot.test
  - domain: nothing.knot.test
    acl: [nothing, any_key]
  - domain: hosts.knot.test
    acl: [hosts, dyn]
  - domain: below.knot.test
    acl: [below_dyn, own_name, apex]
  - domain: but-dyn.knot.test
    acl: [not_dyn, any_key]
  - domain: but-txt.knot.test
    acl: [not_txt, hosts]
`},
		zones: []importedZone{
			{apex: "secondaries.knot.test"},
			{apex: "blocked.knot.test"},
			{apex: "blocked-key.knot.test"},
			{apex: "local.knot.test"},
			{apex: "template.knot.test"},
			{apex: "nothing.knot.test"},
			{apex: "hosts.knot.test"},
			{apex: "below.knot.test"},
			{apex: "but-dyn.knot.test", wantRemark: `acl "not_dyn" denies part of what acl "any_key" allows`},
			{apex: "but-txt.knot.test"},
		},
	},
	{
		name: "Knot: conf-export format, automatic-acl and includes", Make: otherservers.Knot,
		files: map[string]string{
			"a.auto.test.zone": knotImportZone,
			"b.auto.test.zone": knotImportZone,
			"zones/20-b.conf":  "zone:\n  - domain: \"b.auto.test.\"\n    notify: \"off\"\n",
			"zones/10-a.conf":  "zone:\n  - domain: \"a.auto.test.\"\n    notify: [ \"r\", \"off\" ]\n",
			"knot.conf": "# Configuration export (Knot DNS 3.2.6)\n\n" + knotBaseConfig + `
server:
    automatic-acl: "on"

remote:
  - id: "r"
    address: [ "127.0.0.2@1", "127.0.0.3@1" ]
    key: "k1."
  - id: "off"
    address: "127.9.9.9@1"
    automatic-acl: "off"

template:
  - id: "default"
    storage: "DIR"

include: zones/*.conf
`,
		},
		zones: []importedZone{{apex: "a.auto.test"}, {apex: "b.auto.test"}},
	},
	{
		name: "Knot: modules that restrict access", Make: otherservers.Knot,
		files: map[string]string{"all.zone": knotImportZone, "knot.conf": knotBaseConfig + `mod-queryacl:
  - id: near
    address: [127.0.0.0/23]
  - id: few
    address: 127.0.0.2
  - id: inside
    interface: 127.0.0.1
mod-rrl:
  - id: default
    rate-limit: 100000
mod-synthrecord:
  - id: hosts
    type: forward
    prefix: dyn-
    network: 192.0.2.0/28
template:
  - id: default
    storage: DIR
    file: all.zone
    zonefile-sync: -1
    global-module: [mod-rrl/default, mod-queryacl/near]
zone:
  - domain: near.module.test
  - domain: few.module.test
    module: mod-queryacl/few
  - domain: inside.module.test
    module: mod-queryacl/inside
  - domain: names.module.test
    module: [mod-synthrecord/hosts, mod-stats]
`},
		zones: []importedZone{
			{apex: "near.module.test"},
			{apex: "few.module.test"},
			{apex: "inside.module.test", wantRemark: "`interface` in mod-queryacl has no equivalent access rule"},
			{apex: "names.module.test", recordsDiffer: true, wantRemark: "records synthesized from addresses (mod-synthrecord/hosts)"},
		},
	},
	{
		name: "Knot: journaled zones, signed zones and a catalog", Make: otherservers.Knot,
		files: map[string]string{
			"all.zone": knotImportZone, "no-ttl.zone": "@ SOA ns1 hostmaster 7 3600 900 1209600 300\n@ 77 NS ns1\nns1 A 192.0.2.1\n",
			"catalog.zone": "@ 0 SOA invalid. invalid. 1 3600 600 2147483646 0\n@ 0 NS invalid.\nversion 0 TXT 2\n" +
				"one.zones 0 PTR member.kept.test.\ntwo.zones 0 PTR grouped.kept.test.\ngroup.two.zones 0 TXT closed\n",
			"knot.conf": knotBaseConfig + `acl:
  - id: all
    address: 127.0.0.0/8
    action: [transfer, update]
  - id: k1_alone
    key: k1
    action: transfer
policy:
  - id: two
  - id: one
    single-type-signing: on
    nsec3: on
template:
  - id: default
    storage: DIR
    file: all.zone
    acl: all
    zonefile-sync: -1
    zonefile-load: difference-no-serial
    journal-content: all
  - id: closed
    storage: DIR
    file: all.zone
    zonefile-sync: -1
    acl: k1_alone
  - id: signed
    storage: DIR
    file: all.zone
    acl: all
    zonefile-sync: -1
    zonefile-load: difference-no-serial
    journal-content: all
    dnssec-signing: on
    dnssec-policy: one
zone:
  - domain: changed.kept.test
  - domain: no-ttl.kept.test
    file: no-ttl.zone
    acl: all
  - domain: signed.kept.test
    template: signed
  - domain: two-keys.kept.test
    template: signed
    dnssec-policy: two
  - domain: catalog.kept.test
    file: catalog.zone
    acl: k1_alone
    catalog-role: interpret
    catalog-template: [default, closed]
`,
		},
		after: func(t *testing.T, _, port string) {
			for _, zone := range []string{"changed.kept.test", "signed.kept.test"} {
				for _, owner := range []string{"added.", "and.another."} {
					testenv.Until(t, "Knot accepts an update", func() bool {
						_, err := RunProgram(t, nil, "server 127.0.0.1 "+port+"\nupdate add "+owner+zone+" 60 A 192.0.2.9\nsend\n",
							RequireProgram(t, "nsupdate", "Debian: bind9-dnsutils"))
						return err == nil
					})
				}
			}
			testenv.Until(t, "Knot serves the member zones", func() bool {
				return FirstAnswer("127.0.0.1:"+port, "www.grouped.kept.test", dns.TypeA) != ""
			})
		},
		zones: []importedZone{
			{apex: "changed.kept.test"},
			{apex: "no-ttl.kept.test"},
			{apex: "signed.kept.test", signed: true},
			{apex: "two-keys.kept.test", signed: true},
			{apex: "catalog.kept.test"},
			{apex: "member.kept.test"},
			{apex: "grouped.kept.test"},
		},
	},
}

package journal_test

import "github.com/eider-dns/eider/store/record"

const exampleZone = `
$ORIGIN example.org.
$TTL 300
@          SOA   ns1 admin 100 3600 600 86400 60
@          NS    ns1
ns1        A     192.0.2.1
www        A     192.0.2.10
www        AAAA  2001:db8::10
Mixed      TXT   "kept as written"
alias      CNAME www
d          DNAME target.example.net.
a.b.c.ent  A     192.0.2.20
child      NS    ns.child
child      DS    12345 13 2 000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F
ns.child   A     192.0.2.30
`

func name(s string) record.Name { return record.MustName(s) }

const signature = `300 RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA`

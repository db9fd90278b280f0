package addresses_test

import "github.com/eider-dns/eider/store/record"

const poolZone = `$ORIGIN z.test.
$TTL 60
@ SOA ns admin 1 3600 600 86400 60
@ NS ns
ns A 192.0.2.53
www POOL 192.0.2.1 192.0.2.2 check=tcp:443
lb ALIAS lb.example.
alias CNAME www
sub NS ns.sub
tree DNAME example.
`

func name(s string) record.Name { return record.MustName(s) }

package store_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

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

func digest(s *store.Store) [32]byte {
	v := s.View()
	defer v.Close()
	return v.Digest()
}

const childZone = `
$ORIGIN kid.example.org.
$TTL 300
@  SOA ns1.example.org. admin.example.org. 7 3600 600 86400 60
@  NS  ns1.example.org.
`

const signedZone = `
$ORIGIN signed.test.
$TTL 300
@       SOA   ns admin 1 3600 600 86400 60
@       NS    ns
@       NSEC  b A
b       A     192.0.2.1
b       NSEC  *.ent A
*.ent   A     192.0.2.2
*.ent   NSEC  z A
deep.under.z TXT "x"
z       NSEC  @ A
0p9mhaveqvm6t7vbl5lop2u3t2rp3tom NSEC3 1 0 0 - 2vptu5timamqttgl4luu9kg21e0aor3s A
2vptu5timamqttgl4luu9kg21e0aor3s NSEC3 1 0 0 - 0p9mhaveqvm6t7vbl5lop2u3t2rp3tom A
`

// formatOf returns the version in a store's file: the byte after the checksum of its meta value.
func formatOf(t *testing.T, s *store.Store) (version byte) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	snapshotTo(t, s, path)
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.View(func(tx *bbolt.Tx) error {
		version = tx.Bucket([]byte("meta")).Get([]byte("meta"))[4]
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return version
}

// newZone returns an op that creates a zone with a serial.
func newZone(t testing.TB, k record.OpKind, apex string, serial uint32) record.Op {
	t.Helper()
	soa := storetest.Op(t, k, fmt.Sprintf("%s 300 SOA ns.%s admin.%s %d 3600 600 86400 60", apex, apex, apex, serial))
	ns := storetest.Op(t, k, fmt.Sprintf("%s 300 NS ns.%s", apex, apex))
	soa.Data = append(soa.Data, ns.Data...)
	soa.Type = 0
	return soa
}

func addTo(t *testing.T, n int) []record.Op {
	t.Helper()
	return storetest.Add(t, fmt.Sprintf("h%d.z.test. 60 A 192.0.2.1", n))
}

const testSetting record.Setting = 7

func zoneSet(apex string, n record.ZoneSetting, value ...string) record.Op {
	op := record.Op{Kind: record.OpZoneSetting, Name: name(apex), Type: n}
	for _, v := range value {
		op.Data = append(op.Data, []byte(v))
	}
	return op
}

func member(zone, catalog, group string) record.Op {
	if catalog == "" {
		return zoneSet(zone, record.ZoneMember)
	}
	return zoneSet(zone, record.ZoneMember, string(record.Member{Catalog: name(catalog), Group: group}.Encode()))
}

package view_test

import (
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func deleteZone(apex string) record.Op {
	return record.Op{Kind: record.OpZoneDelete, Name: name(apex)}
}

func name(s string) record.Name { return record.MustName(s) }

// newZone returns an op that creates a zone with a serial.
func newZone(t testing.TB, k record.OpKind, apex string, serial uint32) record.Op {
	t.Helper()
	soa := storetest.Op(t, k, fmt.Sprintf("%s 300 SOA ns.%s admin.%s %d 3600 600 86400 60", apex, apex, apex, serial))
	ns := storetest.Op(t, k, fmt.Sprintf("%s 300 NS ns.%s", apex, apex))
	soa.Data = append(soa.Data, ns.Data...)
	soa.Type = 0
	return soa
}

func zoneSet(apex string, n record.ZoneSetting, value ...string) record.Op {
	op := record.Op{Kind: record.OpZoneSetting, Name: name(apex), Type: n}
	for _, v := range value {
		op.Data = append(op.Data, []byte(v))
	}
	return op
}

func snapshotTo(t *testing.T, s *store.Store, path string) store.Meta {
	t.Helper()
	r, err := s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if n, err := io.Copy(f, r); err != nil || n != r.Size {
		t.Fatalf("copied %d octets of %d: %v", n, r.Size, err)
	}
	return r.Meta
}

func apexData(zone string, serial byte) [][]byte {
	soa := storetest.RData(record.TypeSOA, "ns.%[1]v admin.%[1]v %[2]d 1 1 1 1", name(zone), serial)
	return [][]byte{soa, []byte(name("ns0.test."))}
}

const signature = `300 RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA`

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

const childZone = `
$ORIGIN kid.example.org.
$TTL 300
@  SOA ns1.example.org. admin.example.org. 7 3600 600 86400 60
@  NS  ns1.example.org.
`

// clientViews returns the ops that create the views.
func clientViews(names ...string) (ops []record.Op) {
	for i, name := range names {
		ops = append(ops, record.Op{
			Kind: record.OpSetting,
			Type: record.SettingView + record.Setting(i),
			Data: [][]byte{[]byte(`{"name":"` + name + `"}`)},
		})
	}
	return ops
}

func serialOf(s *storetest.Store) uint32 {
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	return z.Serial
}

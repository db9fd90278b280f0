package apply_test

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	poolOfServer = "ns2.a.test. 60 POOL 192.0.2.5"
	serverOfPool = "a.test. 60 NS ns2.a.test."
)

// loadInOrder loads the zone a.test with further records, and reports whether it was accepted.
func loadInOrder(t *testing.T, s *storetest.Store, flags uint8, lines ...string) bool {
	t.Helper()
	apex := record.MustName("a.test")
	id := record.LoadID{1}
	head := []string{"a.test. 60 SOA ns.test. h.test. 1 3600 600 86400 60", "a.test. 60 NS ns.test."}

	ops := []record.Op{record.BeginLoadOp(id, apex).WithFlags(flags)}
	for _, op := range storetest.Add(t, slices.Concat(head, lines)...) {
		ops = append(ops, record.LoadAddOp(id, op.Name, op.Type, op.TTL, op.Data...))
	}
	ops = append(ops, record.CommitLoadOp(id, apex, 0).WithFlags(flags))
	return s.Apply(record.Change{Ops: ops})[0].Status == record.OK
}

func storeWithOffice(t *testing.T, level uint16) *storetest.Store {
	t.Helper()
	s := storetest.NewAt(t, level)
	s.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
	return s
}

func TestOnlyLenientLoadsAcceptConflictsInAnyOrder(t *testing.T) {
	for _, pair := range [][2]string{
		{poolOfServer, serverOfPool},
		{"ns2.a.test. 60 ALIAS b.test.", serverOfPool},
		{"x.d.a.test. 60 ALIAS b.test.", "d.a.test. 60 DNAME b.test."},
		{"x.d.a.test. 60 VIEW office A 192.0.2.1", "d.a.test. 60 DNAME b.test."},
	} {
		s := storeWithOffice(t, record.Level12)
		for _, flags := range []uint8{0, record.OpLenient} {
			for first := range pair {
				if ok := loadInOrder(t, s, flags, pair[first], pair[1-first]); ok != (flags != 0) {
					t.Errorf("%q before %q with flags %d: accepted = %v", pair[first], pair[1-first], flags, ok)
				}
			}
		}
	}
}

func TestStoredPoolOfNameServerCanBeRestoredAndRepaired(t *testing.T) {
	s := storetest.NewAt(t, record.Level11)
	if !loadInOrder(t, s, 0, poolOfServer, serverOfPool) || loadInOrder(t, s, record.OpLenient, serverOfPool, poolOfServer) {
		t.Fatal("level 11 must accept the POOL only before the NS record")
	}

	s.RaiseLevel(record.Level12)
	s.Must(storetest.Add(t, "w.sub.a.test. 60 POOL 192.0.2.6", "sub.a.test. 60 NS ns.test.")...)
	for _, op := range storetest.Add(t, poolOfServer, serverOfPool, "w.sub.a.test. 60 POOL 192.0.2.6") {
		s.Must(op.WithFlags(record.OpLenient), record.Writer{ID: "git"}.Op()) // as a restore sets owners
	}
	s.Must(storetest.Remove(t, serverOfPool)...)
}

func TestLoadKeepsAddressesOfUnresolvedAlias(t *testing.T) {
	name := record.MustName("w.a.test")
	for level, want := range map[uint16]bool{record.Level11: false, record.Level12: true} {
		s := storeWithOffice(t, level)
		if !loadInOrder(t, s, 0, "w.a.test. 60 A 192.0.2.1", "w.a.test. 60 VIEW office A 192.0.2.2") ||
			!loadInOrder(t, s, 0, "w.a.test. 60 ALIAS b.test.", "w.a.test. 60 VIEW office ALIAS c.test.") {
			t.Fatalf("level %d: a load was refused", level)
		}

		v := s.View()
		zone, _ := v.FindZone(name.Parent())
		sets, _ := v.InView(zone.ID, name.Key(), "office", nil)
		inView := slices.ContainsFunc(sets, func(s record.TypeSet) bool { return s.Type == record.TypeA && s.Set.Count() > 0 })
		if common := v.Get(zone.ID, name.Key(), record.TypeA) != nil; common != want || inView != want {
			t.Errorf("level %d: has an address: %v, in the view: %v; want %v", level, common, inView, want)
		}
		v.Close()
	}
}

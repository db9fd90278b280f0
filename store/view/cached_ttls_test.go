package view_test

import (
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Resolvers may cache previous responses of a zone for the rest of their TTL.
func TestCachedTTLs(t *testing.T) {
	s := storetest.New(t)
	apex := record.MustName("gone.test.")
	s.LoadText("$ORIGIN gone.test.\n$TTL 60\n@ SOA ns host 1 1 1 1 30\n@ NS ns\nns A 192.0.2.1\nwww 7200 A 192.0.2.1\n")
	look := func(after int64) store.CachedTTLs { // in seconds; entries are one second apart
		view := s.View()
		defer view.Close()
		now := int64(view.Index()) + after
		return view.CachedTTLs(apex, now-86400, now)
	}
	near := func(what string, got, want uint32) {
		t.Helper()
		if got > want || got+10 < want {
			t.Errorf("%s: %d s, want %d", what, got, want)
		}
	}
	s.Must(storetest.Remove(t, "www.gone.test. A 192.0.2.1")...)
	near("a record that was removed", look(0).Any, 7200)
	near("an hour later", look(3600).Any, 3600)
	near("three hours later", look(10800).Any, 0)
	near("a previous SOA", look(0).None, 30)
	s.Must(storetest.Add(t, "gone.test. 1800 DNSKEY 257 3 13 AAAA")...)
	s.Must(storetest.Remove(t, "gone.test. DNSKEY 257 3 13 AAAA")...)
	near("a DNSKEY set", look(0).DNSKEY, 1800)

	s.Must(deleteZone("gone.test."))
	s.LoadText("$ORIGIN gone.test.\n$TTL 1\n@ SOA ns host 1 1 1 1 1\n@ NS ns\nns A 192.0.2.1\n")
	near("the NS records of the zone that was deleted", look(0).NS, 60)
	near("all of it", look(0).Any, 7200)
}

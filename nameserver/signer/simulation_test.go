package signer_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// simulation is a zone with randomly acting users, a registry that follows its CDS records, and a
// resolver that caches every version of each RRset for its TTL. It uses the time of synctest.
type simulation struct {
	*node
	r           *rand.Rand
	ds          [][]byte // in the parent zone
	dsTTL       uint32   // of ds
	localParent bool     // the cluster has the parent zone
	reportedDS  string   // the DS RRset that the user confirmed last
	history     []string // actions, for failure messages

	cachedDS, cachedKeys, cachedSigners map[string]cachedRRset
}

// cachedRRset is an RRset that the resolver may have cached until that time, in Unix seconds.
type cachedRRset struct {
	values  [][]byte // rdata of DS or DNSKEY; for other RRsets the IDs of the keys that signed them
	signers [][]byte // IDs of the keys that signed a DNSKEY RRset
	until   int64
}

// signedBy returns the IDs of the keys that signed an RRset: key tag and algorithm.
func signedBy(set record.Set) (by [][]byte) {
	for it := set.Sigs(); it.Next(); {
		sig := it.RData()
		by = append(by, []byte{sig[16], sig[17], sig[2]})
	}
	return by
}

func idOf(dnskey []byte) []byte {
	tag := dnssec.KeyTag(dnskey)
	return []byte{byte(tag >> 8), byte(tag), dnssec.KeyAlgorithm(dnskey)}
}

func rdataOf(set record.Set) (list [][]byte) {
	if set == nil {
		return nil
	}
	for it := set.Data(); it.Next(); {
		list = append(list, slices.Clone(it.RData()))
	}
	return list
}

func contains(list [][]byte, one []byte) bool {
	return slices.ContainsFunc(list, func(x []byte) bool { return string(x) == string(one) })
}

func addToCache(all map[string]cachedRRset, h cachedRRset, ttl uint32) {
	name := fmt.Sprintf("%x by %x", h.values, h.signers)
	h.until = max(all[name].until, time.Now().Unix()+int64(ttl))
	all[name] = h
}

// findBogus caches all current RRsets. It returns a combination of cached RRsets that a validating
// resolver would reject, or "".
func (w *simulation) findBogus() (bogus string) {
	view := w.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	if w.localParent {
		above, _ := view.FindZone(record.MustName("test."))
		w.ds = nil
		w.dsTTL = 1
		if set := view.Get(above.ID, apex.Key(), record.TypeDS); set != nil {
			w.ds, w.dsTTL = rdataOf(set), set.TTL()
		}
	}
	addToCache(w.cachedDS, cachedRRset{values: w.ds}, w.dsTTL)
	keys := view.Get(zone.ID, apex.Key(), record.TypeDNSKEY)
	soa := view.Get(zone.ID, apex.Key(), record.TypeSOA)
	if keys == nil {
		numbers, _ := record.ParseSOA(soa.First())
		addToCache(w.cachedKeys, cachedRRset{}, min(soa.TTL(), numbers.Minimum))
	} else {
		addToCache(w.cachedKeys, cachedRRset{values: rdataOf(keys), signers: signedBy(keys)}, keys.TTL())
	}
	view.EachSet(zone.ID, func(_ []byte, t record.Type, set record.Set) bool {
		if t != record.TypeDNSKEY && t != record.TypeCDS && t != record.TypeCDNSKEY {
			addToCache(w.cachedSigners, cachedRRset{values: signedBy(set)}, set.TTL())
		}
		return true
	})
	now := time.Now().Unix()
	for _, all := range []map[string]cachedRRset{w.cachedDS, w.cachedKeys, w.cachedSigners} {
		for name, h := range all {
			if h.until < now {
				delete(all, name)
			}
		}
	}
	for _, ds := range w.cachedDS {
		for _, keys := range w.cachedKeys {
			for _, signers := range w.cachedSigners {
				if !validates(ds.values, keys, signers.values) {
					return fmt.Sprintf("a resolver rejects DS %x with DNSKEY %x signed by %x and data signed by %x",
						ds.values, keys.values, keys.signers, signers.values)
				}
			}
		}
	}
	return ""
}

// validates implements RFC 4035 sections 5.2 and 5.3: either the DS RRset is empty, or it matches a key that
// signed the DNSKEY RRset, and a key of that RRset signed the data.
func validates(ds [][]byte, keys cachedRRset, signers [][]byte) bool {
	entry := slices.ContainsFunc(keys.values, func(k []byte) bool {
		return contains(ds, dnssec.DS(apex, k, dnssec.DigestSHA256)) && contains(keys.signers, idOf(k))
	})
	return len(ds) == 0 || (entry && slices.ContainsFunc(keys.values, func(k []byte) bool { return contains(signers, idOf(k)) }))
}

// updateParent is the registry, which applies the CDS records at random times, and a user who
// confirms that.
func (w *simulation) updateParent() {
	if w.localParent {
		return
	}
	view := w.store.View()
	zone, _ := view.FindZone(apex)
	cds := rdataOf(view.Get(zone.ID, apex.Key(), record.TypeCDS))
	view.Close()
	if len(cds) > 0 && w.r.IntN(10) == 0 {
		w.ds = cds
		if contains(cds, dnssec.DeleteCDS) {
			w.ds = nil
		}
	}
	if is := fmt.Sprintf("%x", w.ds); w.r.IntN(10) == 0 && (is != w.reportedDS || w.r.IntN(10) == 0) {
		var tags []uint16
		for _, ds := range w.ds {
			tags = append(tags, uint16(ds[0])<<8|uint16(ds[1]))
		}
		if err := w.signer.SawDS(w.t.Context(), apex, tags, time.Duration(w.dsTTL)*time.Second); err == nil {
			w.reportedDS = is
		}
	}
}

// randomAction changes the zone or its settings.
func (w *simulation) randomAction() {
	ttl := []uint32{1, 5, 30, 100}[w.r.IntN(4)]
	policies := []string{"on,ksk+zsk,propagation=2s", "on,nsec3,propagation=2s", "on,nsec,ksk+zsk,ed25519,propagation=2s"}
	action := ""
	refused := error(nil)
	ask := func(op record.Op) {
		if res := w.tryChange(op); res.Status == record.Refused {
			refused = errors.New(res.Reason)
		}
	}
	switch w.r.IntN(8) {
	case 0:
		action = fmt.Sprintf("SOA with a TTL of %d", ttl)
		ask(soaOp(ttl, ttl))
	case 1, 2:
		action = fmt.Sprintf("www with a TTL of %d", ttl)
		ask(hostWithTTL("www", ttl))
	case 3, 4:
		which := []signer.RolloverRequest{
			{ZSK: true},
			{KSK: true},
			{KSK: true, ZSK: true},
			{Algorithm: dnssec.ED25519},
			{Algorithm: dnssec.ECDSAP256SHA256},
		}[w.r.IntN(5)]
		action = fmt.Sprintf("roll %+v", which)
		refused = w.signer.Roll(w.t.Context(), apex, which)
	case 5:
		action = "off"
		ask(w.policyOp("off,propagation=2s"))
	case 6:
		action = policies[w.r.IntN(len(policies))]
		ask(w.policyOp(action))
	case 7: // restore from a backup made now
		view := w.store.View()
		value := view.ZoneSetting(apex, record.ZoneSigning)
		view.Close()
		action = "restore"
		if value != nil {
			ask(record.Op{
				Kind:  record.OpZoneSetting,
				Flags: record.OpSigner,
				Owner: apex,
				Type:  record.ZoneSigning,
				Data:  [][]byte{signer.RestoredState(value, time.Now().Unix())},
			})
		}
	}
	w.history = append(w.history, fmt.Sprintf("%s %s (%v)", time.Now().UTC().Format("15:04:05"), action, refused))
}

var simulations = flag.Uint64("worlds", 12, "number of simulated zones")

// RFC 7583: no sequence of actions makes the zone bogus for any resolver, and finally the zone
// reaches the requested state.
func TestNoActionMakesZoneBogus(t *testing.T) {
	for seed := range *simulations {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { simulate(t, seed) })
		})
	}
}

func simulate(t *testing.T, seed uint64) {
	w := &simulation{
		node:          open(t, true, 1),
		r:             rand.New(rand.NewPCG(seed, 2)),
		cachedDS:      map[string]cachedRRset{},
		cachedKeys:    map[string]cachedRRset{},
		cachedSigners: map[string]cachedRRset{},
	}
	w.dsTTL = []uint32{1, 20, 60}[w.r.IntN(3)]
	w.localParent = seed%3 == 0
	w.do(hostWithTTL("www", 5))
	if w.localParent {
		ns := storetest.RData(record.TypeNS, "ns.signed.test.")
		view := w.store.View()
		zone, _ := view.FindZone(apex)
		data := slices.Clone(view.Get(zone.ID, apex.Key(), record.TypeSOA).First())
		view.Close()
		w.do(record.Op{Kind: record.OpZoneCreate, Owner: record.MustName("test."), TTL: w.dsTTL, Data: [][]byte{data, ns}})
		w.do(record.Op{
			Kind: record.OpAdd, Zone: record.MustName("test."), Owner: apex, Type: record.TypeNS, TTL: w.dsTTL, Data: [][]byte{ns},
		})
	}
	if seed%2 == 0 { // the zone moves here from another server, whose data may be cached
		ttl := []uint32{50, 200}[w.r.IntN(2)]
		w.importSignedZone(ttl)
		view := w.store.View()
		zone, _ := view.FindZone(apex)
		set := view.Get(zone.ID, apex.Key(), record.TypeDNSKEY)
		addToCache(w.cachedKeys, cachedRRset{values: rdataOf(set), signers: signedBy(set)}, ttl)
		for _, k := range rdataOf(set) {
			if dnssec.KeyFlags(k)&dnssec.FlagSEP != 0 && !w.localParent {
				w.ds = append(w.ds, dnssec.DS(apex, k, dnssec.DigestSHA256))
			}
		}
		view.Close()
	}
	for second := range 4000 {
		time.Sleep(time.Second)
		if bogus := w.findBogus(); bogus != "" {
			t.Fatalf("second %d: %s\nafter %q", second, bogus, w.history)
		}
		w.updateParent()
		if second < 1500 && w.r.IntN(40) == 0 {
			w.randomAction()
		}
	}
	list, err := w.signer.Status(apex)
	if err == nil && (list[0].Waits != "" || !list[0].Secure) {
		view := w.store.View()
		defer view.Close()
		t.Errorf("stuck: %s waits for %q at %d, with DS %x\n%s\nafter %q",
			list[0].State, list[0].Waits, time.Now().Unix(), w.ds, view.ZoneSetting(apex, record.ZoneSigning), w.history)
	}
}

package signer_test

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// cachingResolver stands for all validating resolvers: it caches every version of each RRset for its
// TTL, and tries every combination of them.
type cachingResolver struct {
	ds, keys, data cache

	// These have DS RRsets by their cacheKey.
	excused        map[string]bool      // by force, or by a false confirmation
	publishedEarly map[string]time.Time // unsigned data that was served before this time is excused
}

// cachedRRset is one version of an RRset.
type cachedRRset struct {
	values  [][]byte // rdata; only of DS and DNSKEY records
	signers [][]byte // results of idOf
	ttl     uint32

	replaced time.Time // zero while it is served
}

// cache has the versions of one kind of RRset, by their content and TTL.
type cache map[string]*cachedRRset

func cacheKey(values [][]byte) string { return fmt.Sprintf("%x", values) }

// serve replaces the versions that are served, and drops those that have expired.
func (c cache) serve(sets ...cachedRRset) {
	for _, set := range c {
		if set.replaced.IsZero() {
			set.replaced = time.Now()
		}
	}
	maps.DeleteFunc(c, func(_ string, set *cachedRRset) bool { return time.Since(set.replaced).Seconds() > float64(set.ttl) })

	for _, set := range sets {
		c[fmt.Sprintf("%x %x %d", set.values, set.signers, set.ttl)] = &set
	}
}

func newCachingResolver() *cachingResolver {
	return &cachingResolver{ds: cache{}, keys: cache{}, data: cache{}, excused: map[string]bool{}, publishedEarly: map[string]time.Time{}}
}

// queryZone caches all RRsets of the zone, also those of views.
func (r *cachingResolver) queryZone(zone dnssec.Content) {
	if keys := zone.Get(apex.Key(), record.TypeDNSKEY); keys != nil {
		r.keys.serve(cachedRRset{values: rdataOf(keys), signers: signedBy(keys), ttl: keys.TTL()})
	} else {
		soa := zone.Get(apex.Key(), record.TypeSOA)
		numbers, _ := record.ParseSOA(soa.First())
		r.keys.serve(cachedRRset{ttl: min(soa.TTL(), numbers.Minimum)})
	}

	var data []cachedRRset
	collect := func(_ string, t record.Type, set record.Set) {
		if set != nil && !t.IsKey() {
			data = append(data, cachedRRset{signers: signedBy(set), ttl: set.TTL()})
		}
	}
	for key := apex.Key(); key != nil; key = zone.After(dnssec.OfData, key, nil) {
		for _, set := range zone.Node(key, nil) {
			collect("", set.Type, set.Set)
		}
		collect("", record.TypeNSEC, zone.Get(key, record.TypeNSEC))
		validator.InViews(zone, key, collect)
	}
	for key := zone.After(dnssec.OfNSEC3, apex.Key(), nil); key != nil; key = zone.After(dnssec.OfNSEC3, key, nil) {
		collect("", record.TypeNSEC3, zone.Get(key, record.TypeNSEC3))
	}
	r.data.serve(data...)
}

// bindingDS returns the cached DS RRsets that have records, and no excuse.
func (r *cachingResolver) bindingDS() (sets [][][]byte) {
	for _, ds := range r.ds {
		if len(ds.values) > 0 && !r.excused[cacheKey(ds.values)] {
			sets = append(sets, ds.values)
		}
	}
	return sets
}

// validate returns an error if the resolver rejects a combination of cached RRsets that has no excuse.
func (r *cachingResolver) validate() error {
	for _, ds := range r.bindingDS() {
		if err := r.validateWith(ds, r.publishedEarly[cacheKey(ds)]); err != nil {
			return err
		}
	}
	return nil
}

// validateWith implements RFC 4035 sections 5.2 and 5.3: a DS matches a key that has signed the DNSKEY
// RRset, and a key of that RRset has signed the data. It skips unsigned RRsets that were replaced by a time.
func (r *cachingResolver) validateWith(ds [][]byte, unsignedUntil time.Time) error {
	isSkipped := func(set *cachedRRset) bool {
		return len(set.signers) == 0 && !set.replaced.IsZero() && !set.replaced.After(unsignedUntil)
	}

	for _, keys := range r.keys {
		if isSkipped(keys) {
			continue
		}

		isEntry := func(key []byte) bool { return contains(ds, dsOf(key)) && contains(keys.signers, idOf(key)) }
		if !slices.ContainsFunc(keys.values, isEntry) {
			return fmt.Errorf("bogus: DS %.3x with a DNSKEY RRset that is signed by %x", ds, keys.signers)
		}

		for _, data := range r.data {
			hasSigned := func(key []byte) bool { return contains(data.signers, idOf(key)) }
			if !isSkipped(data) && !slices.ContainsFunc(keys.values, hasSigned) {
				return fmt.Errorf("bogus: a DNSKEY RRset lacks the keys %x, which have signed data with the TTL %d", data.signers, data.ttl)
			}
		}
	}
	return nil
}

func dsOf(dnskey []byte) []byte { return dnssec.DS(apex, dnskey, dnssec.DigestSHA256) }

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

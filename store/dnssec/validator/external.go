package validator

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// External is a version of a zone that another server signed. Other signers make choices that ours
// does not, so defects that resolvers tolerate are only warnings.
type External struct {
	Content
	Apex record.Name
	Now  time.Time
	DS   [][]byte // usable DS rdata in the parent zone; empty if there is none or it is unknown

	// Previous is the preceding version, or nil.
	Previous Content
	// Incremental means that Previous had no errors and differs only in the RRsets Touched. Only
	// these and their neighbors in the chain are validated then, unless the keys or the NSEC3
	// parameters changed. It requires Previous.
	Incremental bool
	Touched     []Touched

	MinValidity time.Duration // an RRset whose signatures expire sooner is an error
	Limit       int           // maximum number of errors, and of warnings, to list
	StopAtError bool          // skip the rest of a large zone after an error
}

// Report is the result of validating an External zone.
type Report struct {
	Errors, Warnings int
	Problems         []Problem // errors first
	Signatures       int       // number of signatures that were verified successfully
	Unverified       bool      // a key is unsupported, so its signatures were accepted without verification
	Incremental      bool      // only changed RRsets were verified
	Expires          time.Time // when the first verified RRset loses its last signature; zero: none
	ValidFrom        time.Time // when the last RRset that is not valid yet becomes valid; zero: none
}

// externalRun holds the additional state of a checker for an External zone.
type externalRun struct {
	*External
	report            Report
	warnings          []Problem
	required          []uint8         // algorithms that must sign each RRset
	checkedHashes     map[string]bool // keys of the NSEC3 records of all checked names; nil if not needed
	allowsMixedOptOut func() bool
}

// allTypes marks all RRsets of a name in checker.fresh.
const allTypes record.Type = 0

// Validate validates the zone. It returns an error only if ctx is done.
func (e *External) Validate(ctx context.Context) (Report, error) {
	run := &externalRun{External: e}
	c := e.newChecker(run)
	if c == nil {
		return Report{Errors: 1, Problems: []Problem{{Name: e.Apex, Text: msgUnsigned, Kind: KindUnsigned}}}, nil
	}

	c.checkExternalKeys()
	done := false
	run.report.Incremental = e.Incremental && c.isUnchanged(record.TypeDNSKEY) && c.hasPreviousChain()
	if run.report.Incremental {
		done = c.checkTouched()
	}

	// Unless checkTouched was enough, walk all names in steps. The loop runs even if it was, to verify
	// the queued signatures.
	for w := (Walk{from: c.apexKey}); ctx.Err() == nil; {
		done = done || w.checkNames(c, namesPerStep)
		c.verifyQueued()
		run.takeProblems(c)
		if done || (e.StopAtError && run.report.Errors > 0) {
			break
		}
	}

	run.report.Signatures = c.valid
	run.report.Problems = append(run.report.Problems, run.warnings...)
	return run.report, ctx.Err()
}

// newChecker returns a checker that sees only the NSEC3 chain in use, or nil for an unsigned zone.
func (e *External) newChecker(run *externalRun) *checker {
	z := &Zone{Content: e.Content, Apex: e.Apex, Now: e.Now.UnixNano(), DS: e.DS}
	z.selectActiveChain()
	z.Next = z.served

	c := z.newChecker()
	if c != nil {
		c.external = run
		run.allowsMixedOptOut = sync.OnceValue(func() bool { return c.isRebuildingChain() || c.hadMixedOptOut() })
	}
	return c
}

// takeProblems counts the problems of c in the report, lists them up to the limit, and removes them
// from c.
func (run *externalRun) takeProblems(c *checker) {
	for _, p := range c.problems {
		count := &run.report.Errors
		list := &run.report.Problems
		if p.Warning {
			count = &run.report.Warnings
			list = &run.warnings
		}
		*count++
		if len(*list) < max(run.Limit, 1) {
			p.Kind = cmp.Or(p.Kind, KindDenial) // all others are reported with their kind
			*list = append(*list, p)
		}
	}
	c.problems = c.problems[:0]
}

// fail reports an error of the given kind at the apex.
func (c *checker) fail(kind Kind, t record.Type, format string, args ...any) {
	c.report(c.Apex, t, format, args...)
	c.problems[len(c.problems)-1].Kind = kind
}

// isUnchanged reports whether an RRset at the apex has the same records as in the previous version.
func (c *checker) isUnchanged(t record.Type) bool {
	return sameData(c.Get(c.apexKey, t), c.external.Previous.Get(c.apexKey, t))
}

// checkExternalKeys checks the DNSKEY RRset and the DS, CDS and CDNSKEY records that refer to it. It
// also prepares the checks of signatures: it removes unusable keys from c.keys, and sets
// c.algorithms and the required algorithms.
func (c *checker) checkExternalKeys() {
	keys := c.Get(c.apexKey, record.TypeDNSKEY)
	var previous record.Set
	if c.external.Previous != nil {
		previous = c.external.Previous.Get(c.apexKey, record.TypeDNSKEY)
	}
	isNew := func(k *Key) bool { return previous == nil || !contains(previous, k.dnskey) }

	// Resolvers use only zone keys with protocol 3 (RFC 4034 sections 2.1.1 and 2.1.2).
	c.keys = slices.DeleteFunc(c.keys, func(k *Key) bool {
		return len(k.dnskey) <= publicAt || !k.hasFlag(zoneFlag) || k.dnskey[protocolAt] != 3
	})

	c.algorithms = nil
	byID := make(map[uint32]*Key)
	for _, k := range c.keys {
		if k.isUnverifiable() {
			c.external.report.Unverified = true
			c.warn(KindUnverified, c.Apex, record.TypeDNSKEY, msgUnverifiable, k.tag, k.algorithm)
		}
		if twin := byID[keyID(k.algorithm, k.tag)]; twin != nil {
			c.fail(KindKeys, record.TypeDNSKEY, " has two keys with key tag %d", k.tag)
			c.problems[len(c.problems)-1].Warning = !isNew(k) && !isNew(twin) // refusing would not remove it
		}
		byID[keyID(k.algorithm, k.tag)] = k
		if !k.hasFlag(revokeFlag) && !slices.Contains(c.algorithms, k.algorithm) {
			c.algorithms = append(c.algorithms, k.algorithm)
		}
	}

	for _, ds := range c.DS {
		if dsMatchesKey(c.Apex, ds, keys, nil) {
			c.external.required = append(c.external.required, ds[2]) // the algorithm follows the key tag
		}
	}
	c.checkEntryPoint(keys)

	from := len(c.problems)
	c.checkCDS(keys)
	for i := from; i < len(c.problems); i++ {
		c.problems[i].Kind = KindCDS
	}
}

// checkEntryPoint checks that the DNSKEY RRset has a valid signature from a key that matches a DS
// record or, without DS records, from a KSK.
func (c *checker) checkEntryPoint(keys record.Set) {
	s := signedSet{owner: c.Apex, t: record.TypeDNSKEY, set: keys}
	w := worker{apex: c.Apex}
	signers := record.RRset{Name: c.Apex, Type: record.TypeDNSKEY}
	signedByKSK := false
	for it := keys.Sigs(); it.Next() && s.external.failures < maxFailures; {
		if k, _ := c.verifyExternal(&s, it.RData(), &w); k != nil && !k.hasFlag(revokeFlag) {
			signers.Data = append(signers.Data, k.dnskey)
			signedByKSK = signedByKSK || k.hasFlag(sepFlag)
		}
	}

	isKSK := func(k *Key) bool { return k.hasFlag(sepFlag) && !k.hasFlag(revokeFlag) }
	if len(c.DS) > 0 {
		set := signers.Append(nil)
		if !slices.ContainsFunc(c.DS, func(ds []byte) bool { return dsMatchesKey(c.Apex, ds, set, nil) }) {
			c.fail(KindDS, record.TypeDNSKEY, " is not signed by any key that matches the DS in the parent zone")
		}
	} else if !signedByKSK && len(signers.Data) > 0 && slices.ContainsFunc(c.keys, isKSK) {
		c.fail(KindKeys, record.TypeDNSKEY, " is not signed by a KSK")
	}
}

// checkTouched checks the touched names and their neighbors in the chain, and marks the RRsets to
// verify. It returns false if the chain has to be checked for all names.
func (c *checker) checkTouched() (done bool) {
	c.fresh = make(map[string]struct{}, len(c.external.Touched))
	var names, hashes [][]byte
	mark := func(key []byte, t record.Type) {
		c.fresh[string(record.AppendTypeKey(slices.Clip(key), t))] = struct{}{}
	}

	for _, t := range c.external.Touched {
		mark(t.Key, t.Type)
		if t.Type == record.TypeNSEC3 {
			hashes = append(hashes, t.Key)
			continue
		}
		names = append(names, t.Key)
		if c.param == nil {
			names = append(names, c.predecessor(t.Key))
			if link := c.Before(OfNSEC, t.Key, nil); link != nil { // it may be occluded (nextLink)
				names = append(names, link)
			}
		}

		// Only a delegation or DNAME that has appeared or disappeared affects the names below it.
		isCut := t.Type == record.TypeNS || t.Type == record.TypeDNAME
		if !isCut || (c.Get(t.Key, t.Type) == nil) == (c.external.Previous.Get(t.Key, t.Type) == nil) {
			continue
		}
		for at := t.Key; at != nil && bytes.HasPrefix(at, t.Key); at = c.After(OfData, at, nil) { // they gain or lose authority
			mark(at, allTypes)
			names = append(names, at)
		}
	}

	slices.SortFunc(names, bytes.Compare)
	before := len(c.problems)
	c.external.checkedHashes = make(map[string]bool)
	for _, key := range slices.CompactFunc(names, bytes.Equal) {
		c.checkName(key)
	}
	if c.param == nil || c.skip || c.checkTouchedNSEC3(hashes) {
		return true
	}

	// Discard the partial results, since the caller checks all names.
	c.problems = c.problems[:before]
	c.sets = c.sets[:0]
	c.last = nil
	c.matched = 0
	c.external.checkedHashes = nil
	return false
}

// checkTouchedNSEC3 checks touched NSEC3 records and their predecessors. It returns false if they
// may affect names that were not checked, which cannot be derived from a hash.
func (c *checker) checkTouchedNSEC3(hashes [][]byte) (done bool) {
	previous := singleChain{c.external.Previous, c.param}
	var links [][]byte
	for _, key := range hashes {
		was := previous.Get(key, record.TypeNSEC3)
		is := c.Get(key, record.TypeNSEC3)
		if was == nil && is == nil { // of another chain
			continue
		}
		if !c.external.checkedHashes[string(key)] {
			keepsTypes := was != nil && is != nil && bytes.Equal(c.bitmapOf(was), c.bitmapOf(is))
			if !keepsTypes {
				return false
			}
		}

		for _, link := range [][]byte{key, previousNSEC3(c, key)} {
			for _, set := range []record.Set{previous.Get(link, record.TypeNSEC3), c.Get(link, record.TypeNSEC3)} {
				if set != nil && hasOptOut(set) != c.optOut { // omitted delegations may have lost their cover
					return false
				}
			}
			links = append(links, link)
		}
	}

	slices.SortFunc(links, bytes.Compare)
	for _, key := range slices.CompactFunc(links, bytes.Equal) {
		c.checkNSEC3Link(key)
		c.queue(key, record.TypeNSEC3)
	}
	return true
}

func (c *checker) bitmapOf(nsec3 record.Set) []byte {
	_, bitmap := c.splitNSEC3(nsec3.First())
	return bitmap
}

// isOptedOut reports whether a name needs no NSEC3: it is an insecure delegation or has only such
// descendants, and an NSEC3 with opt-out covers it (RFC 5155 section 7.1).
func (c *checker) isOptedOut(key, hashed []byte) bool {
	for at := key; at != nil && bytes.HasPrefix(at, key); at = c.After(OfData, at, nil) {
		if len(c.Node(at, nil)) == 0 {
			continue
		}
		if len(at) == len(c.apexKey) || c.Get(at, record.TypeNS) == nil || c.Get(at, record.TypeDS) != nil {
			return false
		}
		at = append(slices.Clip(at), pastSubtree...) // skip the names below the delegation
	}

	if c.Get(c.nsec3Key(record.ParentKey(key)), record.TypeNSEC3) == nil {
		return true // resolvers need the cover of the highest omitted name, which is checked separately
	}
	return hasOptOut(c.Get(previousNSEC3(c, hashed), record.TypeNSEC3))
}

// ParamsInUse returns the NSEC3PARAM rdata of a zone without stray records: those that must be ignored
// (RFC 5155 section 4.1.2), and those without a chain. It is empty for a zone that uses NSEC. If the
// zone has no chain at all, no record counts as stray.
func ParamsInUse(content Content, apex record.Name) [][]byte {
	c := &checker{Zone: &Zone{Content: content, Apex: apex}, apexKey: apex.Key()}
	set := content.Get(c.apexKey, record.TypeNSEC3PARAM)
	if set == nil {
		return nil
	}

	var all, withChain [][]byte
	for it := set.Data(); it.Next(); {
		c.param = it.RData()
		all = append(all, c.param)

		isSupported := isValidParam(c.param) && iterationsOf(c.param) <= maxIterations
		if isSupported && content.Get(c.nsec3Key(c.apexKey), record.TypeNSEC3) != nil {
			withChain = append(withChain, c.param)
		}
	}

	if len(withChain) == 0 && content.Get(c.apexKey, record.TypeNSEC) == nil {
		return all
	}
	return withChain
}

// isValidParam reports whether NSEC3PARAM rdata is well-formed, uses SHA-1 and has no flags.
func isValidParam(p []byte) bool {
	isWellFormed := len(p) >= saltAt && len(p) == saltAt+int(p[4])
	return isWellFormed && p[0] == 1 && p[flagsAt] == 0
}

// iterationsOf returns the iterations of well-formed NSEC3PARAM rdata. The offsets are listed at flagsAt.
func iterationsOf(p []byte) int { return int(p[2])<<8 | int(p[3]) }

// activeParam returns the NSEC3PARAM rdata that responses use, or nil for NSEC. If no record is usable,
// it returns rdata that readChain rejects.
func activeParam(content Content, apex record.Name) []byte {
	params := ParamsInUse(content, apex)
	if len(params) == 0 {
		return nil
	}
	if i := slices.IndexFunc(params, isValidParam); i >= 0 {
		return params[i]
	}
	return []byte{}
}

// selectActiveChain hides all NSEC3 chains except the one that responses use.
func (z *Zone) selectActiveChain() {
	state := z.apexState(z.Apex.Key())
	if state.Param != nil {
		state.Param = activeParam(z.Content, z.Apex)
		z.Content = singleChain{z.Content, state.Param}
	}
	z.served = &state
}

// hasPreviousChain reports whether responses use the same chain as in the previous version.
func (c *checker) hasPreviousChain() bool {
	return c.isUnchanged(record.TypeNSEC3PARAM) && bytes.Equal(c.param, activeParam(c.external.Previous, c.Apex))
}

// singleChain hides the NSEC3 records with other parameters. Zones have two chains while their
// signer changes the salt.
type singleChain struct {
	Content
	param []byte
}

func (s singleChain) Get(key []byte, t record.Type) record.Set {
	set := s.Content.Get(key, t)
	if t == record.TypeNSEC3 && set != nil && !anyOf(set, s.matches) {
		return nil
	}
	return set
}

// matches reports whether NSEC3 rdata has the parameters of the chain, apart from the flags.
func (s singleChain) matches(rdata []byte) bool {
	if len(s.param) < saltAt || len(rdata) < len(s.param) {
		return false
	}
	return rdata[0] == s.param[0] && bytes.Equal(rdata[2:len(s.param)], s.param[2:])
}

func (s singleChain) After(of Owners, key, buf []byte) []byte {
	return s.skipOthers(s.Content.After, of, key, buf)
}

func (s singleChain) Before(of Owners, key, buf []byte) []byte {
	return s.skipOthers(s.Content.Before, of, key, buf)
}

// skipOthers calls step, which is After or Before, until it has passed the NSEC3 records of other
// chains.
func (s singleChain) skipOthers(step func(Owners, []byte, []byte) []byte, of Owners, key, buf []byte) []byte {
	key = step(of, key, buf)
	for of == OfNSEC3 && key != nil && s.Get(key, record.TypeNSEC3) == nil {
		key = step(of, key, nil)
	}
	return key
}

// Kind classifies the problems of an External zone. The values appear in JSON and never change.
type Kind string

// Kinds of problems.
const (
	KindUnsigned   Kind = "unsigned"
	KindSignature  Kind = "signature"
	KindTime       Kind = "time"
	KindAlgorithm  Kind = "algorithm"
	KindTTL        Kind = "ttl"
	KindDenial     Kind = "denial"
	KindOptOut     Kind = "opt-out"
	KindKeys       Kind = "keys"
	KindCDS        Kind = "cds"
	KindDS         Kind = "ds"
	KindInsecure   Kind = "insecure"
	KindUnused     Kind = "unused"
	KindUnverified Kind = "unverified"
	KindZONEMD     Kind = "zonemd" // reported by callers that verify the digest
)

var explanations = map[Kind]string{
	KindUnsigned: "If the parent zone has a DS record, resolvers reject all responses of an unsigned zone. " +
		"Check that the signer ran, and that this is its output.",
	KindSignature: "Resolvers reject an RRset without a valid signature from a published key, " +
		"and BIND also one with a wrong signature next to a valid one. " +
		"The records were changed after signing, or the signer used another key than the published one. Sign the zone again.",
	KindTime: "Resolvers reject signatures outside their validity period. " +
		"Check the clock of the signer and that it renews signatures, then sign the zone again.",
	KindAlgorithm: "Each algorithm of the DNSKEY RRset should sign each RRset (RFC 4035 section 2.2). " +
		"If the parent zone has a DS record for the algorithm, some resolvers insist on it.",
	KindTTL: "Resolvers cache an RRset at most for the original TTL in its signature. Sign the zone again after changing a TTL.",
	KindDenial: "NSEC or NSEC3 records prove that a name or type does not exist. With a wrong chain, " +
		"resolvers reject negative responses or deny names that exist. Sign the zone again after adding or removing records.",
	KindOptOut: "Resolvers treat names that an NSEC3 record with opt-out covers as insecure, and accept forged delegations there. " +
		"Signers use one flag for the whole chain, except while they rebuild it. Sign the zone again with a new chain.",
	KindKeys: "The chain of trust enters the zone at a key that signs the DNSKEY RRset, " +
		"and resolvers try only few keys with the same tag. Check the keys of the signer.",
	KindCDS: "A parent zone that follows CDS or CDNSKEY records would publish a DS record that makes the " +
		"zone bogus (RFC 7344 section 4.1). Correct or remove them.",
	KindDS: "Resolvers reject the whole zone unless a DS record of the parent zone matches a key that signs the DNSKEY RRset. " +
		"Keep the old key until the parent zone has the new DS record.",
	KindInsecure: "Resolvers treat the zone as unsigned until its parent zone has a DS record with an " +
		"algorithm and digest type that they support.",
	KindUnused: "Resolvers ignore these records, which only enlarge the zone and its responses.",
	KindZONEMD: "Servers that verify the ZONEMD record refuse a zone that does not match it (RFC 8976 section 4). " +
		"The digest also covers glue and delegations, which have no signatures. Sign the zone again after any change.",
	KindUnverified: "Eider cannot verify signatures of this key. It checks only their fields and validity periods.",
}

// Explanation returns the effect of such problems and how to fix them, as complete sentences.
func (k Kind) Explanation() string { return explanations[k] }

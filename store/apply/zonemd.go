package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// MaxZONEMDRecords is the maximum number of records in a zone for which a ZONEMD record is
// generated. This happens in each change of the zone, since an outdated digest is worse than none.
// It takes about 1.2 microseconds per record (BenchmarkZONEMD), during which other changes wait.
const MaxZONEMDRecords = 2000

// MaxZONEMDOctets is the maximum size of the rdata in such a zone, in bytes.
const MaxZONEMDOctets = 1 << 20

// noDigest is the algorithm with which the ZONEMD record is removed instead of generated. It is the
// zero value, so every algorithm 0 in this file, also from a failed ParseAlgorithm, is noDigest.
const noDigest zonemd.Algorithm = 0

// digestWriter maintains ZONEMD records, which hold a digest of the whole zone (RFC 8976).
//
// For a modified zone, diffBuilder.finishZone calls it in this order:
//
//  1. algorithm and becomesSigned decide whether the record must be written. If neither says so,
//     hasOutdatedDigest decides, once the new serial is known. The last two lead to its removal.
//  2. includeDigest saves the old record for the diff, since write bypasses the undo log.
//  3. write generates or removes the record. The digest covers the SOA, so the serial is written
//     first.
//
// For a zone with new content, finishNewContent uses only algorithm, hasOutdatedDigest and write.
type digestWriter struct {
	*transaction
	ch *changeState
}

// algorithm decides by the setting of a zone what happens to its ZONEMD record:
//
//   - an algorithm and true: write generates the record.
//   - noDigest and true: write removes it, since this change has removed the setting.
//   - noDigest and false: the setting has no effect here. The zone has none, or its digest comes from
//     whoever signs it (RFC 8976, section 2.1) or from its primary.
//
// If the setting is ignored because of an external signer, algorithm sets the warning of the change.
func (dw *digestWriter) algorithm(z *zoneState) (a zonemd.Algorithm, generated bool) {
	setting := dw.zoneSettingValue(z.apexKey, record.ZoneZONEMD)
	if setting == nil && !z.pending.has(updateDigest) {
		return 0, false // the most common case
	}

	if dw.clusterSigns(z.apexKey) {
		return 0, false // the signer generates it
	}

	// Without a setting, parsing fails and a is noDigest. If this change has removed the setting
	// (updateDigest is pending), that is the wanted result.
	a, err := zonemd.ParseAlgorithm(string(setting))
	if (err != nil && !z.pending.has(updateDigest)) || dw.isSecondary(z.apexKey) {
		return 0, false
	}

	// The cluster does not sign the zone, so these keys are those of an external signer.
	if nameindex.SetIn(dw.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) != nil {
		if err == nil && dw.ch.warning == nil {
			dw.ch.warning = record.NewReason(record.ReasonWarnSignedDigest)
		}
		return 0, false
	}
	return a, true
}

// hasOutdatedDigest reports whether the ZONEMD record of a zone must be removed: the cluster signs
// the zone, or the record is for another serial, which also sets the warning of the change.
// Verifiers reject a zone with such a record (RFC 8976, section 4). Secondary zones keep theirs,
// and so do externally signed ones, since their NSEC records list the types at the apex.
func (dw *digestWriter) hasOutdatedDigest(z *zoneState, serial uint32) bool {
	set := nameindex.SetIn(dw.tree.Root, z.id, z.apexKey, record.TypeZONEMD)
	if set == nil {
		return false
	}
	if dw.clusterSigns(z.apexKey) {
		return true // the signer generates a new one
	}

	if dw.level < outdatedDigestLevel || dw.isSecondary(z.apexKey) {
		return false
	}
	if nameindex.SetIn(dw.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) != nil {
		return false
	}

	// The rdata begins with the serial (RFC 8976, section 2.2).
	for it := set.Data(); it.Next(); {
		if d := it.RData(); len(d) < 4 || binary.BigEndian.Uint32(d) != serial {
			if dw.ch.warning == nil {
				dw.ch.warning = record.NewReason(record.ReasonWarnOldDigest, z.apex)
			}
			return true
		}
	}
	return false
}

// becomesSigned reports whether a change gives a zone with a generated ZONEMD record its first
// DNSKEY RRset, without writing a ZONEMD record itself. writes are those of the change in the zone.
func (dw *digestWriter) becomesSigned(z *zoneState, writes []undoEntry) bool {
	if dw.zoneSettingValue(z.apexKey, record.ZoneZONEMD) == nil || dw.isSecondary(z.apexKey) {
		return false
	}

	find := func(t record.Type) (had, written bool) {
		key := keyformat.AppendSet(nil, keyformat.RRset, z.id, z.apexKey, t)
		i := slices.IndexFunc(writes, func(u undoEntry) bool { return bytes.Equal(u.key, key) })
		return i >= 0 && writes[i].had, i >= 0
	}

	hadKeys, writesKeys := find(record.TypeDNSKEY)
	_, writesDigest := find(record.TypeZONEMD)
	return writesKeys && !hadKeys && !writesDigest
}

// write generates the ZONEMD record of a zone whose SOA has the final serial. It removes the record
// if a is noDigest or the zone is too large.
func (dw *digestWriter) write(z *zoneState, serial uint32, a zonemd.Algorithm) {
	key := keyformat.AppendSet(nil, keyformat.RRset, z.id, z.apexKey, record.TypeZONEMD)
	data := dw.compute(z, serial, a)
	if data == nil {
		dw.tree.Delete(key)
		return
	}

	soa := nameindex.SetIn(dw.tree.Root, z.id, z.apexKey, record.TypeSOA)
	set := record.RRset{Name: z.apex.Lower(), Type: record.TypeZONEMD, TTL: soa.TTL(), Data: [][]byte{data}}
	dw.val = set.Append(dw.val[:0])
	dw.tree.Put(key, dw.val)
}

// compute returns the rdata of the ZONEMD record of a zone. It returns nil for noDigest, and also if
// the zone is too large, in which case it sets the warning of the change.
func (dw *digestWriter) compute(z *zoneState, serial uint32, a zonemd.Algorithm) []byte {
	h := zonemd.NewHasher(a, z.apex)
	if h == nil { // noDigest
		return nil
	}

	state := scan.Reader{Root: dw.tree.Root}
	size := 0
	for set := range state.RRsets(z.id, "") {
		for _, d := range set.Data {
			size += len(d)
		}

		large := dw.level >= outdatedDigestLevel && size > MaxZONEMDOctets
		if !large {
			h.Add(set)
		}
		if large || h.Count() > MaxZONEMDRecords {
			if dw.ch.warning == nil {
				dw.ch.warning = record.NewReason(record.ReasonWarnLargeDigest)
			}
			return nil
		}
	}
	return zonemd.RData(serial, a, h.Sum())
}

// includeDigest returns writes, which must be sorted by key, with an entry for the ZONEMD record
// and its current value. It must therefore precede write. The result is nil if there are neither
// writes nor a record to generate or remove.
func (dw *digestWriter) includeDigest(z *zoneState, writes []undoEntry, a zonemd.Algorithm) []undoEntry {
	key := dw.undo.save(keyformat.AppendSet(dw.key[:0], keyformat.RRset, z.id, z.apexKey, record.TypeZONEMD))
	val, had := dw.tree.Get(key)
	if len(writes) == 0 && a == noDigest && !had {
		return nil
	}

	at, found := slices.BinarySearchFunc(writes, key, func(u undoEntry, key []byte) int { return bytes.Compare(u.key, key) })
	if found {
		return writes
	}
	return slices.Insert(writes, at, undoEntry{key: key, old: dw.undo.save(val), had: had})
}

package signer

import (
	"crypto/sha256"
	"log/slog"
	"maps"

	"github.com/eider-dns/eider/store/record"
)

// If a signature fails verification at the leader, either an earlier leader has signed corrupt data,
// or the copy of this one is corrupt. In the second case, a new signature would be invalid on all
// other nodes. So the leader replaces it only if a later comparison confirms its data, and only while
// the RRset is unchanged.

// maxUnconfirmedSets limits the RRsets of a zone that wait for one comparison. The next
// revalidation finds the others again.
const maxUnconfirmedSets = 10_000

// invalidSets holds the digests of RRsets with an invalid signature. A digest covers the records and
// the signatures.
type invalidSets map[[sha256.Size]byte]bool

func (s invalidSets) contains(set record.Set) bool { return len(s) > 0 && s[sha256.Sum256(set)] }

// union returns a new map with the RRsets of both.
func (s invalidSets) union(other invalidSets) invalidSets {
	all := invalidSets{}
	maps.Copy(all, s)
	maps.Copy(all, other)
	return all
}

// queueInvalidSet passes an RRset with an invalid signature to confirmInvalidSets. Followers do
// so, too: the comparison exposes a leader whose corrupt data matches the signature.
func (q *repairQueue) queueInvalidSet(apex record.Name, set record.Set) {
	if q.options.ConfirmData == nil {
		return
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unconfirmed[apex] == nil {
		q.unconfirmed[apex] = invalidSets{}
	}
	if len(q.unconfirmed[apex]) < maxUnconfirmedSets {
		q.unconfirmed[apex][sha256.Sum256(set)] = true
	}

	select {
	case q.foundInvalid <- struct{}{}:
	default:
	}
}

// confirmInvalidSets requests passes for the queued RRsets that a comparison confirms, until the
// Signer is closed. It drops the others, which revalidation queues again.
func (q *repairQueue) confirmInvalidSets() {
	for {
		select {
		case <-q.foundInvalid:
		case <-q.ctx.Done():
			return
		}

		q.mu.Lock()
		found := q.unconfirmed
		q.unconfirmed = make(map[record.Name]invalidSets)
		q.mu.Unlock()
		if len(found) == 0 || !q.options.ConfirmData(q.ctx) {
			continue
		}

		for apex, sets := range found {
			q.options.Log.Info("majority confirmed the data of RRsets with invalid signatures",
				slog.String("zone", apex.String()), slog.Int("rrsets", len(sets)))
			q.requestPass(apex, sets)
		}
	}
}

// findInvalid reports whether an RRset is in p.invalid. If so, the pass counts as a repair.
func (p *zoneProgress) findInvalid(set record.Set) bool {
	if !p.invalid.contains(set) {
		return false
	}
	p.repaired = max(p.repaired, len(p.invalid))
	return true
}

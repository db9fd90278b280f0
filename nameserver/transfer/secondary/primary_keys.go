package secondary

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// During a migration, the cluster and the primary sign a zone with the same keys, and resolvers combine
// the DNSKEY records of one with the signatures of the other. The primary may start a key rollover
// without a new serial, as PowerDNS does, so the leader queries its keys after each refresh.

// KeyDifference is a secondary zone that the cluster signs, and whose primary has other keys.
type KeyDifference struct {
	Zone    string `json:"zone"`
	Primary string `json:"primary"`
	Cause   string `json:"cause"` // a result of CompareKeys
}

// CompareKeys describes why resolvers may reject a mix of the responses of the cluster and of a primary,
// as a statement about the primary. It returns "" if they accept it. theirs and ours are the published
// keys as RDATA, and signers the key tags with which the cluster signs the zone.
func CompareKeys(theirs, ours [][]byte, signers []uint16) string {
	for _, key := range theirs {
		if !slices.ContainsFunc(ours, func(own []byte) bool { return string(own) == string(key) }) {
			return fmt.Sprintf("publishes key %d, which the cluster lacks", record.KeyTag(key))
		}
	}

	// A primary without keys leaves the signing to the cluster.
	isSigner := func(key []byte) bool { return slices.Contains(signers, record.KeyTag(key)) }
	if len(theirs) == 0 || len(signers) == 0 || slices.ContainsFunc(theirs, isSigner) {
		return ""
	}
	return fmt.Sprintf("no longer publishes key %d, with which the cluster signs", signers[0])
}

// publishedKeys queries the DNSKEY records of a zone, and returns their RDATA.
func (c *Client) publishedKeys(ctx context.Context, apex record.Name) (keys [][]byte, err error) {
	err = c.query(ctx, question{apex: apex, qtype: record.TypeDNSKEY, timeout: soaTimeout}, func(ex *exchange) (err error) {
		keys, err = ex.readKeys()
		ex.isComplete = true
		return err
	})
	return keys, err
}

func (ex *exchange) readKeys() (keys [][]byte, err error) {
	if err := ex.readMessage(); err != nil {
		return nil, err
	}
	if err := ex.checkSigned(); err != nil {
		return nil, err
	}

	for {
		r, ok, err := ex.reply.next()
		if err != nil || !ok {
			return keys, err
		}
		if r.t == record.TypeDNSKEY && r.owner.Equal(ex.apex) {
			keys = append(keys, r.data)
		}
	}
}

// ownKeys returns the published keys of a zone that the cluster signs, and the tags of those that have
// signed its SOA record. It returns none for other zones.
func (rf *Refresher) ownKeys(apex record.Name) (published [][]byte, signers []uint16) {
	view := rf.options.View()
	defer view.Close()

	zone, exists := view.FindZone(apex)
	if !exists || view.ZoneSetting(apex, record.ZoneDNSSEC) == nil {
		return nil, nil
	}

	for set := range view.RRsets(zone.ID, "") {
		if !set.Name.Equal(apex) {
			break
		}

		switch set.Type {
		case record.TypeDNSKEY:
			for _, key := range set.Data {
				published = append(published, slices.Clone(key))
			}
		case record.TypeSOA:
			for _, rdata := range set.Sigs {
				if sig, ok := record.ParseRRSIG(rdata); ok {
					signers = append(signers, sig.KeyTag)
				}
			}
		}
	}
	return published, signers
}

// compareWithPrimary compares the keys of a zone with those of the primary that has just responded. The
// result is zero if they match. ok is false if the primary has not revealed its keys.
func (rf *Refresher) compareWithPrimary(ctx context.Context, z *task) (difference KeyDifference, ok bool) {
	ours, signers := rf.ownKeys(z.apex)
	if len(ours) == 0 {
		return KeyDifference{}, true
	}

	client, err := rf.newClient(z.primaries[z.lastGood])
	if err != nil {
		return KeyDifference{}, false
	}

	client.slot = z.slot
	theirs, err := client.publishedKeys(ctx, z.apex)
	if err != nil {
		return KeyDifference{}, false
	}

	cause := CompareKeys(theirs, ours, signers)
	if cause == "" {
		return KeyDifference{}, true
	}
	return KeyDifference{Zone: z.apex.String(), Primary: client.Primary.String(), Cause: cause}, true
}

// setKeyDifference stores a result of compareWithPrimary. rf.mu must be held.
func (rf *Refresher) setKeyDifference(apex record.Name, difference KeyDifference) {
	if difference == (KeyDifference{}) {
		delete(rf.keyDifferences, apex)
		return
	}

	if rf.keyDifferences == nil {
		rf.keyDifferences = make(map[record.Name]KeyDifference)
	}
	rf.keyDifferences[apex] = difference
}

// KeyDifferences returns the total number of zones whose primary had other keys at the last refresh,
// and the first of them in a stable order, up to limit. Only the leader knows them.
func (rf *Refresher) KeyDifferences(limit int) (first []KeyDifference, total int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()

	for _, difference := range rf.keyDifferences {
		first = append(first, difference)
	}
	slices.SortFunc(first, func(a, b KeyDifference) int { return cmp.Compare(a.Zone, b.Zone) })
	return first[:min(limit, len(first))], len(first)
}

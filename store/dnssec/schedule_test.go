package dnssec

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// RFC 7344 section 6.2: the parent zone may ignore a CDS RRset unless its inception is later than
// the previous one.
func TestKeyRRsetInceptionIncreases(t *testing.T) {
	key := record.MustName("example.org.").Key()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

	for _, typ := range []record.Type{record.TypeDNSKEY, record.TypeCDS, record.TypeCDNSKEY} {
		for _, later := range []time.Duration{time.Second, time.Hour, 10 * 24 * time.Hour} {
			first := newSchedule(0, now.UnixNano())
			second := newSchedule(24*time.Hour, now.Add(later).UnixNano())

			assert.Greater(t, second.periodFor(key, typ).inception, first.periodFor(key, typ).inception, "%v re-signed after %v", typ,
				later)
		}
	}
}

// A walk over a large zone uses its start time. Signatures created during the walk must not be due
// at that time, or the walk would never finish.
func TestLaterSignatureIsNotDueAtStartOfWalk(t *testing.T) {
	begin := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

	for _, validity := range []time.Duration{0, 24 * time.Hour, time.Minute} {
		asOf := newSchedule(validity, begin.UnixNano())
		for _, later := range []time.Duration{0, time.Second, 50 * time.Minute} {
			signed := newSchedule(validity, begin.Add(later).UnixNano())

			for i := range 1000 {
				key := record.MustName("h" + strconv.Itoa(i) + ".example.org.").Key()
				for _, typ := range []record.Type{record.TypeA, record.TypeDNSKEY} {
					require.False(t, asOf.due(signed.periodFor(key, typ)), "signed %v later for %v, %v is due", later, validity, typ)
				}
			}
		}
	}
}

package codec

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// Values decode to what was encoded, pass Check, and fail it if they are truncated.
func TestValuesRoundTrip(t *testing.T) {
	apex := record.MustName("Example.test.")
	zone := Zone{ID: 1, Serial: 2, Apex: apex}
	load := Load{ID: 1, Flags: 2, Order: 3, Count: 4, Apex: apex}
	counters := Counters{NextZone: 1, NextDiff: 2, NextRequest: 3, FirstRequest: 4, NextLoad: 5, JournalBytes: 6, Signed: 7}
	version := Retained{
		ID: 1, Serial: 2, Index: 3, Time: 4, Records: 5, Bytes: 6, Deleted: true, By: "ann", Apex: apex, Settings: []byte{0, 1, 0, 1, 'x'},
	}
	total := RetainedTotal{Count: 1, Bytes: 2}
	for _, tt := range []struct {
		key, val []byte
		want     any
		decode   func([]byte) (any, bool)
	}{
		{apex.AppendKey([]byte{keyformat.Zone}), zone.Append(nil), zone, decoder(DecodeZone)},
		{AppendLoadKey(nil, record.LoadID{1}), load.Append(nil), load, decoder(DecodeLoad)},
		{CountersKey, counters.Append(nil), counters, decoder(DecodeCounters)},
		{AppendRetainedKey(nil, apex.Key(), 1), version.Append(nil), version, decoder(DecodeRetained)},
		{[]byte{keyformat.RetainedAge}, total.Append(nil), total, decoder(DecodeRetainedTotal)},
	} {
		got, ok := tt.decode(tt.val)
		require.True(t, ok)
		assert.Equal(t, tt.want, got)
		assert.NoError(t, Check(tt.key, tt.val), "%T: Check rejects the value", tt.want)
		for n := range len(tt.val) {
			_ = Check(tt.key, tt.val[:n]) // must not panic
		}
		err := Check(tt.key, tt.val[:len(tt.val)-1])
		assert.ErrorIs(t, err, dbfile.ErrDamaged, "truncated %T: got %v, want ErrDamaged", tt.want, err)
	}
}

func decoder[T any](decode func([]byte) (T, bool)) func([]byte) (any, bool) {
	return func(val []byte) (any, bool) { return decode(val) }
}

func TestUnknownKeySpaceIsDamage(t *testing.T) {
	assert.ErrorIs(t, Check([]byte{0xff}, []byte{1}), dbfile.ErrDamaged)
}

func TestCountersRoundTripWithEachOptionalField(t *testing.T) {
	for present := range uint64(8) {
		hasAttributes := present >> 1 & 1
		want := Counters{
			NextZone: 1, Signed: uint32(present & 1), AttributeBytes: 2 * hasAttributes, FirstAttributeDiff: 3 * hasAttributes,
			ArchiveBytes: present & 4,
		}

		got, ok := DecodeCounters(want.Append(nil))

		assert.True(t, ok)
		assert.Equal(t, want, got)
	}
}

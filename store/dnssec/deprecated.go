package dnssec

import (
	"time"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// Verify validates a whole zone.
//
// Deprecated: Use validator.Verify.
func Verify(c Content, apex record.Name, now int64, limit int) (signatures int, problems []string) {
	return validator.Verify(c, apex, now, limit)
}

// Heeded is the former name of UsableDS.
//
// Deprecated: Use UsableDS.
func Heeded(set [][]byte) (list [][]byte) { return UsableDS(set) }

// FewIterations is the former name of MaxSafeIterations.
//
// Deprecated: Use MaxSafeIterations.
const FewIterations = MaxSafeIterations

// LeastLeft is the former name of MinRemainingValidity.
//
// Deprecated: Use MinRemainingValidity.
func LeastLeft(validity time.Duration) time.Duration { return MinRemainingValidity(validity) }

// Reached is the former name of CursorKey.
//
// Deprecated: Use CursorKey.
func Reached(next []byte) []byte { return CursorKey(next) }

// Shows is the former name of ApexRData.
//
// Deprecated: Use ApexRData.
func (z *Zone) Shows(c Content) (keys [][]byte, param []byte) { return z.ApexRData(c) }

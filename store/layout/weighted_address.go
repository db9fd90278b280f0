package layout

import (
	"encoding/binary"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Each address of a pool with weights is stored in InView under a pseudo-view. Its name consists of
// the real view (empty for all other clients), a mark that is invalid in view names, the weight and
// the seed. The addresses thus share a key prefix, and their keys contain all that is needed to
// choose one.

const (
	shareMark = '*'
	shareLen  = 1 + 2 + 8 // mark, weight and seed
	// shareBits are set in all bytes of the weight and seed, since a zero byte would end the view
	// name. The seed can spare these bits, and weights are below 1 << 14.
	shareBits = 0x8080808080808080
)

// ShareSeed returns a seed as it is stored in a key.
func ShareSeed(s record.Seed) record.Seed { return s | shareBits }

// ShareView returns the pseudo-view of a pool address.
func ShareView(view string, weight int, seed record.Seed) string {
	b := append(make([]byte, 0, len(view)+shareLen), view...)
	b = append(b, shareMark, byte(weight>>7)|0x80, byte(weight)|0x80)
	return string(binary.BigEndian.AppendUint64(b, uint64(ShareSeed(seed))))
}

// ViewOfShare returns the real view of a result of ShareView. ok is false for other names.
func ViewOfShare(view string) (of string, ok bool) {
	of, _, ok = strings.Cut(view, string(shareMark))
	return of, ok
}

// AppendShares appends the key prefix of the weighted addresses of a name in a view, or for all
// other clients if view is empty.
func AppendShares(dst []byte, zone uint32, name []byte, view string) []byte {
	return append(append(AppendInView(dst, zone, name, ""), view...), shareMark)
}

// SplitShare parses the end of the key of a weighted address.
func SplitShare(key []byte) (weight int, seed record.Seed, t record.Type) {
	end := len(key) - 3 // the byte before the type
	b := key[end-shareLen+1 : end]
	return int(b[0]&0x7f)<<7 | int(b[1]&0x7f), record.Seed(binary.BigEndian.Uint64(b[2:])),
		record.Type(binary.BigEndian.Uint16(key[end+1:]))
}

// IsShare reports whether a key in InView belongs to a weighted address.
func IsShare(key []byte) bool { return len(key) > IDLen+4 && key[len(key)-4]&0x80 != 0 }

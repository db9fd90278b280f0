package lookup

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// soaFixedSize is the size of the fixed part of a SOA's rdata: serial, refresh, retry, expire,
// minimum.
const soaFixedSize = 5 * 4

// Expire returns the EXPIRE field of the zone that contains the queried name, in seconds: the time
// for which an isolated server may continue to serve the zone (RFC 1035 section 3.3.13). It uses a
// as temporary memory, so it must be called before Resolve.
func Expire(r Reader, q *Question, a *Answer) (seconds uint32, ok bool) {
	a.name.set(q.Name, true)
	ref, ok := a.zoneOf(r, q)
	if !ok {
		return 0, false
	}
	set := r.Get(ref.ID, a.name.key[:ref.KeyLen], record.TypeSOA)
	if set == nil {
		return 0, false
	}
	it := set.Data()
	if !it.Next() || len(it.RData()) < soaFixedSize {
		return 0, false
	}
	data := it.RData()
	return binary.BigEndian.Uint32(data[len(data)-8:]), true
}

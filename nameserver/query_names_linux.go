package nameserver

import (
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// prefetchBatch is the minimum number of packets for which prefetching the data of their names pays
// off.
const prefetchBatch = 4

// queryNames contains the store keys of the names in a batch of queries.
type queryNames struct {
	byPacket [batchSize][]byte               // by packet; nil if not computed
	keys     [batchSize][]byte               // the same keys without gaps, for View.Warm
	known    int                             // number of valid entries in keys
	buf      [batchSize * record.MaxKey]byte // memory of all keys
	used     int                             // number of used bytes in buf
}

// reset clears the keys of the previous batch. It reports whether n packets are worth prefetching:
// the caller then calls add for each of them, and prefetch.
func (q *queryNames) reset(n int) bool {
	clear(q.byPacket[:n])
	q.known = 0
	q.used = 0
	return n >= prefetchBatch
}

// add computes the key of the name in packet i.
func (q *queryNames) add(i int, packet []byte) {
	if end := message.NameEnd(packet, message.HeaderSize); end > 0 {
		all := record.AppendWireKey(q.buf[:q.used], packet[message.HeaderSize:end])
		q.byPacket[i] = all[q.used:len(all):len(all)]
		q.keys[q.known] = q.byPacket[i]
		q.known++
		q.used = len(all)
	}
}

// prefetch loads the data of all names before the queries are answered.
func (q *queryNames) prefetch(o *Options) {
	if view := o.View(); view != nil {
		view.Warm(q.keys[:q.known])
		view.Close()
	}
}

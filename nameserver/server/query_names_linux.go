package server

import (
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// minPrefetchBatch is the minimum number of packets for which prefetching the data of their names pays
// off.
const minPrefetchBatch = 4

// queryNames contains the store keys of the names in a batch of queries.
type queryNames struct {
	byPacket [batchSize][]byte               // by packet; nil if not computed
	keys     [batchSize][]byte               // the same keys without gaps, for View.Warm
	keyCount int                             // number of valid entries in keys
	buf      [batchSize * record.MaxKey]byte // memory of all keys
	bufUsed  int                             // number of used bytes in buf
}

// reset clears the keys of the previous batch. It reports whether n packets are worth prefetching:
// the caller then calls add for each of them, and prefetch.
func (q *queryNames) reset(n int) bool {
	clear(q.byPacket[:n])
	q.keyCount = 0
	q.bufUsed = 0
	return n >= minPrefetchBatch
}

// add computes the key of the name in packet i.
func (q *queryNames) add(i int, packet []byte) {
	if end := message.NameEnd(packet, message.HeaderSize); end > 0 {
		all := record.AppendWireKey(q.buf[:q.bufUsed], packet[message.HeaderSize:end])
		q.byPacket[i] = all[q.bufUsed:len(all):len(all)]
		q.keys[q.keyCount] = q.byPacket[i]
		q.keyCount++
		q.bufUsed = len(all)
	}
}

// prefetch loads the data of all names before the queries are answered.
func (q *queryNames) prefetch(o *Options) {
	if view := o.View(); view != nil {
		view.Warm(q.keys[:q.keyCount])
		view.Close()
	}
}

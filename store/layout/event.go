package layout

import "encoding/binary"

// The classes of events. Each has its own limit, so that neither a change of many zones nor a user
// who keeps changing a password displaces the events about access.
const (
	ClusterEvents byte = iota
	ZoneEvents
	UserEvents
	EventClasses // their number
)

// EventKeyLen is the length in bytes of the key of an event. The shorter keys in Event hold numbers
// of 8 bytes: the space alone the last sequence number, and with a class the size of its events.
const EventKeyLen = 1 + 1 + 8

// EventKey returns the key of an event. The classes share one sequence.
func EventKey(class byte, seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{Event, class}, seq)
}

// EventSeq returns the sequence number in the key of an event, and 0 for a shorter key.
func EventSeq(key []byte) uint64 {
	if len(key) != EventKeyLen {
		return 0
	}
	return binary.BigEndian.Uint64(key[2:])
}

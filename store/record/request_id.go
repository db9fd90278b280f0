package record

import "encoding/binary"

// RequestID identifies a change. A change that is proposed again with the same ID is applied only
// once (cluster/consensus/README.md). No result is stored for the zero ID.
type RequestID [16]byte

// A request that any client can replay byte for byte gets its ID from SenderID: a hash of the
// content, a tag, and the sender, or 0 if the sender is irrelevant. A request from sender 0 is a
// duplicate of any earlier one with that hash, and any request is a duplicate of an earlier one
// from sender 0. Requests of two different senders are distinct (RequestID.Equivalents).
//
// For example, the senders 7 and 8 send the same request, and both are applied. The result of the
// first is also stored under firstSender, where a later copy from sender 0 finds it.
const (
	senderOffset = 12   // of the sender, after 11 bytes of the hash and the tag
	senderTag    = 0x53 // tells a SenderID from most random IDs
	anySender    = 0
	firstSender  = 1<<32 - 1 // in the ID that stores the result for the first sender
)

// SenderID returns the ID of a request with the given hash. sender is 0 for any sender, and must
// not be the largest uint32.
func SenderID(hash [senderOffset - 1]byte, sender uint32) (id RequestID) {
	copy(id[:], hash[:])
	id[senderOffset-1] = senderTag
	binary.BigEndian.PutUint32(id[senderOffset:], sender)
	return id
}

// Equivalents returns a second ID to look up, and a second ID to store the first result under.
// Either may be zero. One in 256 random IDs looks like a SenderID, which costs one more stored
// result.
func (id RequestID) Equivalents() (same, first RequestID) {
	if id[senderOffset-1] != senderTag {
		return RequestID{}, RequestID{}
	}

	sender := binary.BigEndian.Uint32(id[senderOffset:])
	if sender == anySender {
		return id.withSender(firstSender), RequestID{}
	}
	return id.withSender(anySender), id.withSender(firstSender)
}

// withSender returns a SenderID with another sender.
func (id RequestID) withSender(sender uint32) RequestID {
	binary.BigEndian.PutUint32(id[senderOffset:], sender)
	return id
}

// LoadID identifies a load. It is the RequestID of the change that opened it.
type LoadID = RequestID

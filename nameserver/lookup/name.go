package lookup

import "github.com/eider-dns/eider/store/record"

// maxLabels is the maximum number of labels in a name without the root label.
const maxLabels = record.MaxName / 2

// keyEscape precedes a label byte 0 or 1 in a key, which is then increased by one. A byte 0 ends a label.
const keyEscape = 1

// name is a parsed name that provides the wire form and the key of each ancestor without parsing it
// again. The wire form of an ancestor is a suffix of wire, and its key a prefix of key.
//
// For example, for www.example.org:
//
//	wire    \3www\7example\3org\0
//	key     org\0example\0www\0
//	starts  0, 4, 12, 16
//	ends    16, 12, 4, 0
//
// Index 1 describes example.org as wire[4:] and key[:12], and index 3 the root.
type name struct {
	wire       []byte                // uncompressed
	key        []byte                // in buf, or Question.Key
	labels     int                   // number of labels without the root label
	isQuestion bool                  // wire is Question.Name
	starts     [maxLabels + 1]uint8  // offset in wire of each label, from the left
	ends       [maxLabels + 1]uint16 // length of the key of the ancestor that starts there
	buf        [record.MaxKey]byte
}

// set parses a valid name. n refers to wire afterwards.
func (n *name) set(wire []byte, isQuestion bool) {
	n.wire = wire
	n.isQuestion = isQuestion

	// Read the labels from the left and write the key from its end. Without escapes, the key is as
	// long as the name without the root label.
	size := len(wire) - 1
	labels := 0
	at := 0
	for wire[at] != 0 {
		length := int(wire[at])
		n.starts[labels] = uint8(at)
		n.ends[labels] = uint16(size - at)
		labels++

		to := n.buf[size-at-length-1:][:length+1]
		for i, c := range wire[at+1 : at+1+length] {
			to[i] = record.KeyOctet(c)
			if to[i] == 0 { // the byte needs an escape
				n.setEscaped()
				return
			}
		}
		to[length] = 0
		at += length + 1
	}

	n.starts[labels] = uint8(size)
	n.ends[labels] = 0
	n.labels = labels
	n.key = n.buf[:size]
}

// setQuestion is like set, for the name of the question, whose key may already be known.
func (n *name) setQuestion(wire, key []byte) {
	size := len(wire) - 1
	if len(key) != size { // key is nil or contains escapes
		n.set(wire, true)
		return
	}

	n.wire = wire
	n.isQuestion = true
	n.key = key

	labels := 0
	at := 0
	for ; wire[at] != 0; at += int(wire[at]) + 1 {
		n.starts[labels] = uint8(at)
		n.ends[labels] = uint16(size - at)
		labels++
	}

	n.starts[labels] = uint8(size)
	n.ends[labels] = 0
	n.labels = labels
}

// setEscaped is like set, for a name with bytes that are escaped in keys.
func (n *name) setEscaped() {
	n.key = record.AppendWireKey(n.buf[:0], n.wire)

	n.labels = 0
	for at := 0; n.wire[at] != 0; at += int(n.wire[at]) + 1 {
		n.starts[n.labels] = uint8(at)
		n.labels++
	}
	n.starts[n.labels] = uint8(len(n.wire) - 1)

	rest := n.key
	for l := range n.labels + 1 {
		n.ends[l] = uint16(len(rest))
		rest = record.ParentKey(rest)
	}
}

// ancestorOffset returns the offset in wire of the ancestor with the given label count.
func (n *name) ancestorOffset(labels int) int { return int(n.starts[n.labels-labels]) }

// ancestorWire returns the wire form of the ancestor with the given label count.
func (n *name) ancestorWire(labels int) []byte { return n.wire[n.ancestorOffset(labels):] }

// ancestorKey returns the key of the ancestor with the given label count.
func (n *name) ancestorKey(labels int) []byte { return n.key[:n.ends[n.labels-labels]] }

// labelsOfKey returns the label count of the ancestor whose key has the given length. If there is no
// such ancestor, it returns the label count of the name itself.
func (n *name) labelsOfKey(keyLen int) int {
	for i := n.labels; i > 0; i-- {
		if int(n.ends[i]) == keyLen {
			return n.labels - i
		}
	}
	return n.labels
}

// wireFromKey appends the lower-case wire form of a key to dst, which must have enough capacity.
func wireFromKey(dst, key []byte) []byte {
	end := len(key)
	for end > 0 {
		start := end - 1 // of the last label, which key[end-1] terminates
		for start > 0 && key[start-1] != 0 {
			start--
		}

		lengthAt := len(dst)
		dst = append(dst, 0) // the length of the label, which is known after its escapes are removed
		for i := start; i < end-1; i++ {
			c := key[i]
			if c == keyEscape {
				i++
				c = key[i] - 1
			}
			dst = append(dst, c)
		}
		dst[lengthAt] = byte(len(dst) - lengthAt - 1)
		end = start
	}
	return append(dst, 0)
}

// wireLenOfKey returns the length of the wire form of a key.
func wireLenOfKey(key []byte) int {
	n := len(key) + 1
	for _, c := range key {
		if c == keyEscape {
			n--
		}
	}
	return n
}

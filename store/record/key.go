package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
)

// The key of a name is its labels in reverse order and lower case, each terminated by keyEnd. The
// bytes 0 and 1 in a label are escaped as keyEscape followed by the byte plus one. As a result:
//   - keys compare bytewise in the canonical order of names (RFC 4034 section 6.1);
//   - the key of an ancestor is a prefix of the keys of its descendants;
//   - the byte after the key of a name distinguishes its data (keyEnd) from its descendants.
//
// For example, WWW.Example.com. has the key "com\x00example\x00www\x00". The root has the empty key.
const (
	keyEnd    = 0x00
	keyEscape = 0x01
)

// AppendKey appends the key of n, at most MaxKey bytes, to dst.
func (n Name) AppendKey(dst []byte) []byte { return AppendWireKey(dst, []byte(n)) }

// AppendWireKey is like AppendKey for a valid uncompressed name in wire format. It does not
// allocate if dst has room for MaxKey more bytes.
func AppendWireKey(dst, wire []byte) []byte {
	size := 0
	for size < len(wire) && wire[size] != 0 {
		size += int(wire[size]) + 1
	}

	// Fast path without escapes: read labels from the left and fill the key from its end.
	start := len(dst)
	dst = slices.Grow(dst, size)[:start+size]
	for at := 0; at < size; {
		length := int(wire[at])
		to := dst[start+size-at-length-1:][:length+1]
		for i, c := range wire[at+1 : at+1+length] {
			to[i] = KeyOctet(c)
			if to[i] == 0 {
				return appendEscapedKey(dst[:start], wire)
			}
		}
		to[length] = keyEnd
		at += length + 1
	}
	return dst
}

// keyOctets maps label bytes to lower case, or to 0 if they must be escaped.
var keyOctets = func() (t [256]byte) {
	for i := keyEscape + 1; i < len(t); i++ {
		t[i] = byte(i)
		if i >= 'A' && i <= 'Z' {
			t[i] += 'a' - 'A'
		}
	}
	return t
}()

// KeyOctet returns the key byte for a label byte, or 0 if it needs a two-byte escape.
func KeyOctet(c byte) byte { return keyOctets[c] }

// appendEscapedKey is the slow path of AppendWireKey.
func appendEscapedKey(dst, wire []byte) []byte {
	var starts [128]uint8 // offsets of the labels; a name has at most 127
	labels := 0
	for i := 0; i < len(wire) && wire[i] != 0 && labels < len(starts); i += int(wire[i]) + 1 {
		starts[labels] = uint8(i)
		labels++
	}

	for labels > 0 {
		labels--
		at := int(starts[labels])
		for _, c := range wire[at+1 : at+1+int(wire[at])] {
			if k := KeyOctet(c); k != 0 {
				dst = append(dst, k)
			} else {
				dst = append(dst, keyEscape, c+1)
			}
		}
		dst = append(dst, keyEnd)
	}
	return dst
}

// Key returns the key of n in a new slice.
func (n Name) Key() []byte { return n.AppendKey(make([]byte, 0, len(n)+4)) }

// NameFromKey returns the name of a key, in lower case.
func NameFromKey(key []byte) (Name, error) {
	var buf [MaxName]byte
	wire, err := AppendKeyName(buf[:0], key)
	return Name(wire), err
}

// AppendKeyName is like NameFromKey, but appends the name to dst.
func AppendKeyName(dst, key []byte) ([]byte, error) {
	var wire [MaxName + 1]byte
	at := len(wire) - 1 // wire[at] is the root label; labels are prepended
	for len(key) > 0 {
		// Find the end of the label, or its first escape. Labels are short, so a loop suffices.
		end := 0
		for end < len(key) && key[end] > keyEscape {
			end++
		}
		label := key[:end]

		hasEscape := end < len(key) && key[end] == keyEscape
		if hasEscape {
			var err error
			end = bytes.IndexByte(key, keyEnd)
			if end > 0 {
				if label, err = unescapeLabel(key[:end]); err != nil {
					return dst[:0], err
				}
			}
		}
		if end < 0 || end == len(key) {
			return dst[:0], fmt.Errorf("%w: key %x is truncated", ErrName, key)
		}
		key = key[end+1:]

		size := len(label)
		if size > MaxLabel {
			return dst[:0], fmt.Errorf("%w: key has a label longer than %d bytes", ErrName, MaxLabel)
		}
		if size == 0 || at-size-1 < 1 {
			return dst[:0], fmt.Errorf("%w: key has an empty label or is too long", ErrName)
		}

		at -= size + 1
		wire[at] = byte(size)
		copy(wire[at+1:], label)
	}
	return append(dst, wire[at:]...), nil
}

// unescapeLabel reverses the escaping of a label in a key.
func unescapeLabel(label []byte) ([]byte, error) {
	out := make([]byte, 0, len(label))
	for i := 0; i < len(label); i++ {
		c := label[i]
		if c == keyEscape {
			i++
			if i == len(label) || label[i] > keyEscape+1 {
				return nil, fmt.Errorf("%w: key has an invalid escape", ErrName)
			}
			c = label[i] - 1
		}
		out = append(out, c)
	}
	return out, nil
}

// ParentKey returns the key of the parent name, which is a prefix of key. The key of the root is
// empty and is its own parent.
func ParentKey(key []byte) []byte {
	if len(key) == 0 {
		return key
	}
	for i := len(key) - 2; i >= 0; i-- {
		if key[i] == keyEnd {
			return key[:i+1]
		}
	}
	return key[:0]
}

// KeyLabels returns the number of labels in a key.
func KeyLabels(key []byte) int {
	n := 0
	for _, c := range key {
		if c == keyEnd {
			n++
		}
	}
	return n
}

// AppendTypeKey extends the key of a name to the key of its RRset of type t, which sorts after the
// name and before all its descendants.
func AppendTypeKey(dst []byte, t Type) []byte {
	return binary.BigEndian.AppendUint16(append(dst, keyEnd), uint16(t))
}

// KeyNames converts a sequence of keys to names. It is fast for sorted keys, most of which are
// siblings of their predecessor. The zero value is ready to use. It is not safe for concurrent use.
type KeyNames struct {
	key    []byte        // the previous key
	parent int           // length of the key of its parent
	wire   [MaxName]byte // its name, right-aligned
	at     int           // offset of the name in wire; 0: no name, or one of maximum length
}

// Name returns the name of a key, in lower case and wire format. It is valid until the next call.
func (k *KeyNames) Name(key []byte) ([]byte, error) {
	if k.at > 0 && (string(key) == string(k.key) || k.replaceFirstLabel(key)) {
		return k.wire[k.at:], nil
	}

	var buf [MaxName]byte
	name, err := AppendKeyName(buf[:0], key)
	if err != nil {
		k.at = 0
		return nil, err
	}

	k.at = len(k.wire) - len(name)
	copy(k.wire[k.at:], name)
	k.key = append(k.key[:0], key...)
	k.parent = len(ParentKey(key))
	return k.wire[k.at:], nil
}

// replaceFirstLabel converts key by replacing the first label of the previous name. It reports
// false unless both have the same parent and the label has no escapes.
func (k *KeyNames) replaceFirstLabel(key []byte) bool {
	if len(key) < k.parent+2 || string(key[:k.parent]) != string(k.key[:k.parent]) {
		return false
	}

	label := key[k.parent : len(key)-1]
	for _, c := range label {
		if c <= keyEscape { // an escape, or more than one label
			return false
		}
	}
	if key[len(key)-1] != keyEnd || len(label) > MaxLabel {
		return false
	}

	// The parent stays in place, so the start of the name moves by the difference of the two labels.
	previousLabelSize := int(k.wire[k.at])
	at := k.at + previousLabelSize - len(label)
	if at <= 0 || previousLabelSize == 0 { // the name is too long, or the previous one was the root
		return false
	}

	k.at = at
	k.wire[at] = byte(len(label))
	copy(k.wire[at+1:], label)
	k.key = append(k.key[:k.parent], key[k.parent:]...)
	return true
}

// DepthSet is a set of label counts, excluding the root label. All counts from 63 on share one bit,
// so a set may have false positives, but no false negatives.
type DepthSet uint64

// AnyDepth contains all label counts.
const AnyDepth = ^DepthSet(0)

const maxDepthBit = 63

// Add adds a label count.
func (d *DepthSet) Add(labels int) { *d |= 1 << min(labels, maxDepthBit) }

// Has reports whether the label count may have been added.
func (d DepthSet) Has(labels int) bool { return d>>min(labels, maxDepthBit)&1 != 0 }

// Deepest returns an upper bound of the label counts in the set, or -1 if it is empty.
func (d DepthSet) Deepest() int {
	if d>>maxDepthBit != 0 {
		return MaxName / 2
	}
	return bits.Len64(uint64(d)) - 1
}

// Depths holds the label counts of the names in a zone that affect the resolution of other names,
// so that a query can skip the other depths. It may include names that no longer exist.
type Depths struct {
	Cuts      DepthSet // names with NS, including the apex
	DNAMEs    DepthSet // names with DNAME
	Wildcards DepthSet // names whose first label is "*"
}

// AnyDepths is used for zones whose depths are unknown.
var AnyDepths = Depths{AnyDepth, AnyDepth, AnyDepth}

package record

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
	k.key, k.parent = append(k.key[:0], key...), len(ParentKey(key))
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
	at := k.at + int(k.wire[k.at]) - len(label) // the parent follows the first label of the previous name
	if key[len(key)-1] != keyEnd || len(label) > MaxLabel || at <= 0 || k.wire[k.at] == 0 {
		return false
	}
	k.at = at
	k.wire[at] = byte(len(label))
	copy(k.wire[at+1:], label)
	k.key = append(k.key[:k.parent], key[k.parent:]...)
	return true
}

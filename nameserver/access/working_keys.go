package access

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// A cluster, and so its backups, can have keys that are encrypted with different secrets. Only a
// node can find out which of them it can decrypt.

// CheckWorkingKeys returns an error if a change replaces a key that this node can decrypt with one
// that it cannot.
func (e *Editor) CheckWorkingKeys(c *record.Change) error {
	var keys []KeyInfo
	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Kind != record.OpSetting || slots.KindOf(op.Type) != &keyList.Kind || len(op.Data) != 1 {
			continue
		}
		next, ok := decodeKey(op.Data[0])
		if !ok {
			continue
		}
		_, err := e.Secret.open(next)
		if err == nil {
			continue
		}
		if keys == nil {
			if keys, err = e.Keys(); err != nil {
				return err
			}
		}
		if slices.ContainsFunc(keys, func(k KeyInfo) bool { return k.Usable && k.Name == next.Name }) {
			return fmt.Errorf("cannot replace the working key %s with one that this node cannot decrypt; remove the key first", next.Name)
		}
	}
	return nil
}

// KeyReplacements returns an op for each key that has another value in saved than in current, by
// its name in lower case. The ops are only suitable for previews.
func KeyReplacements(current, saved Reader) map[record.Name]record.Op {
	ops, existing := map[record.Name]record.Op{}, readKeyEntries(current)
	for _, e := range readKeyEntries(saved) {
		if at := slices.IndexFunc(existing, e.isReplacedBy); at >= 0 && !bytes.Equal(existing[at].value, e.value) {
			ops[e.name] = record.Op{Kind: record.OpSetting, Type: existing[at].slot, Data: [][]byte{e.value}}
		}
	}
	return ops
}

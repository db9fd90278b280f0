package access

import (
	"bytes"
	"crypto/hmac"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// A cluster, and so its backups, can have keys that are encrypted with different secrets. Only a
// node can find out which of them it can decrypt.

// CheckWorkingKeys returns an error if a change replaces a key that this node can decrypt with one
// that it cannot.
func (e *Editor) CheckWorkingKeys(c *record.Change) error {
	var keys []KeyInfo
	for i := range c.Ops {
		op := &c.Ops[i]
		if !setsKey(op) {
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

// KeepReencryptedKeys makes a change store the existing value of each key that differs only in its
// encryption, as in a backup from before a switch of the secret.
func (e *Editor) KeepReencryptedKeys(c *record.Change) {
	if e == nil {
		return
	}
	for i := range c.Ops {
		if op := &c.Ops[i]; setsKey(op) {
			view := e.Secret.view()
			if stored := view.Setting(op.Type); SecretChoiceOf(view).IsSwitched && e.Secret.isSameKey(stored, op.Data[0]) {
				op.Data = [][]byte{bytes.Clone(stored)}
			}
			view.Close()
		}
	}
}

func setsKey(op *record.Op) bool {
	return op.Kind == record.OpSetting && settinglist.KindOf(op.Type) == &keyList.Kind && len(op.Data) == 1
}

// isSameKey reports whether two values decrypt to the same key.
func (s *Secret) isSameKey(a, b []byte) bool {
	one, isKey := decodeKey(a)
	other, _ := decodeKey(b)
	if !isKey || one.Name != other.Name || one.Algorithm != other.Algorithm {
		return false
	}
	first, firstErr := s.open(one)
	second, secondErr := s.open(other)
	return firstErr == nil && secondErr == nil && hmac.Equal(first.Secret, second.Secret)
}

// KeyReplacements returns an op for each key that has another value in saved than in current, by
// its name in lower case. The ops are only suitable for previews.
func KeyReplacements(current, saved Reader) map[record.Name]record.Op {
	ops := map[record.Name]record.Op{}
	existing := readKeyEntries(current)
	for _, e := range readKeyEntries(saved) {
		if at := slices.IndexFunc(existing, e.isReplacedBy); at >= 0 && !bytes.Equal(existing[at].value, e.value) {
			ops[e.name] = record.SetSettingOp(existing[at].slot, e.value)
		}
	}
	return ops
}

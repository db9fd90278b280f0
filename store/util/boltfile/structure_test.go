package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestQuickChecksFindDamageThatIsFatalInBbolt(t *testing.T) {
	t.Parallel()
	le := binary.LittleEndian
	path := filepath.Join(t.TempDir(), "file")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := NewWriter(f, minPage, true)
	for bucket, keys := range []int{600, 1, 50} { // three, one and two levels
		err = errors.Join(err, w.Bucket(fmt.Sprint(bucket)))
		for i := range keys {
			err = errors.Join(err, w.Put(fmt.Appendf(nil, "%08d", i), make([]byte, 20)))
		}
	}
	if err := errors.Join(err, w.Close(), CheckBranches(path), CheckPages(f)); err != nil {
		t.Fatal(err)
	}
	intact, _ := os.ReadFile(path)
	for id := firstDataPage; id < len(intact)/minPage; id++ {
		original := intact[id*minPage:][:minPage]
		page := bytes.Clone(original)
		check := func() error { return CheckBranches(path) }
		switch le.Uint16(page[8:]) {
		case flagBranch: // its second child is the page itself
			le.PutUint64(page[pageHeader+elementSize+8:], uint64(id))
		case flagFreelist:
			le.PutUint16(page[10:], manyFree)
			le.PutUint64(page[pageHeader:], 1<<40)
		case flagLeaf:
			le.PutUint32(page[12:], 1<<31)
			check = func() error { return CheckPages(f) }
		}
		f.WriteAt(page, int64(id*minPage))
		if err := check(); !errors.Is(err, ErrDamaged) {
			t.Errorf("page %d of kind %#x: %v", id, le.Uint16(page[8:]), err)
		}
		f.WriteAt(original, int64(id*minPage))
	}
}

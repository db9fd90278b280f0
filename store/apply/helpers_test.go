package apply_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
	"github.com/eider-dns/eider/zonefile"
)

func snapshotTo(t *testing.T, s *store.Store, path string) store.Meta {
	t.Helper()
	r, err := s.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if n, err := io.Copy(f, r); err != nil || n != r.Size {
		t.Fatalf("copied %d octets of %d: %v", n, r.Size, err)
	}
	return r.Meta
}

func lines(sign string, set record.RRset) (out []string) {
	text := storetest.Spaces(string(zonefile.AppendRRset(nil, set)))
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		out = append(out, sign+line)
	}
	return out
}

func addTo(t *testing.T, n int) []record.Op {
	t.Helper()
	return storetest.Add(t, fmt.Sprintf("h%d.z.test. 60 A 192.0.2.1", n))
}

func wantRefused(t *testing.T, s *storetest.Store, cause string, ops ...record.Op) {
	t.Helper()
	if res := s.Apply(record.Change{Ops: ops})[0]; res.Status != record.Refused || !strings.Contains(res.Reason, cause) {
		t.Errorf("got %v: %s, want a refusal with %q", res.Status, res.Reason, cause)
	}
}

func apexData(zone string, serial byte) [][]byte {
	soa := storetest.RData(record.TypeSOA, "ns.%[1]v admin.%[1]v %[2]d 1 1 1 1", name(zone), serial)
	return [][]byte{soa, []byte(name("ns0.test."))}
}

// checkIndex compares the index of names of a view with its tree.
func checkIndex(v *store.View) error {
	state := view.StateOf(v)
	return state.Names.Check(state.Root)
}

// atCurrentLevelAnd runs a test at the current feature level, and at an earlier one that has its own
// implementation of the rule.
func atCurrentLevelAnd(t *testing.T, earlier uint16, test func(t *testing.T, level uint16)) {
	t.Run("current level", func(t *testing.T) { test(t, record.LatestLevel()) })
	t.Run(fmt.Sprint("level ", earlier), func(t *testing.T) { test(t, earlier) })
}

package zonefile

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// Both digits and dots count toward the width of nibbles. An even width ends with a dot, so that
// the rest of an ip6.arpa name can follow.
func TestGenerateNibbles(t *testing.T) {
	for _, tt := range []struct {
		spec string
		n    int64
		want string
	}{
		{"0,0,n", 0, "0"},
		{"0,1,n", 0, "0"},
		{"0,2,n", 0, "0."},
		{"0,3,n", 0, "0.0"},
		{"0,4,n", 0, "0.0."},
		{"0,1,n", 0x1a, "a.1"},
		{"0,3,n", 0x1a, "a.1"},
		{"0,4,N", 0x1a, "A.1."},
		{"0,5,n", 0x1a, "a.1.0"},
		{"1,2,n", 0xff, "0.0.1"},
	} {
		if got, ok := appendModified(nil, tt.spec, tt.n); !ok || string(got) != tt.want {
			t.Errorf("${%s} of %#x: got %q, want %q", tt.spec, tt.n, got, tt.want)
		}
	}
}

// All bases and many widths generate the same names as in BIND.
func TestGenerateNamesMatchBIND(t *testing.T) {
	checkzone, err := exec.LookPath("named-checkzone")
	if err != nil {
		t.Skip("no named-checkzone (Debian: bind9-utils)")
	}
	text := "$ORIGIN t.example.\n$TTL 60\n@ SOA ns.example. root.example. 1 2 3 4 5\n@ NS ns.example.\n"
	for i, base := range []string{"d", "o", "x", "X", "n", "N"} {
		for width := range 12 {
			for _, n := range []int{0, 1, 15, 16, 255, 256, 4095, 65536} {
				text += fmt.Sprintf("$GENERATE %d-%d ${0,%d,%s}q.%d.%d.%d A 192.0.2.1\n", n, n, width, base, n, width, i)
			}
		}
	}
	dir := t.TempDir()
	ours := filepath.Join(dir, "ours")
	theirs := filepath.Join(dir, "theirs")
	if err := os.WriteFile(ours, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(checkzone, "-D", "-o", theirs, "t.example", ours).CombinedOutput(); err != nil {
		t.Fatalf("named-checkzone failed: %v: %s", err, out)
	}
	got := ownersOf(t, ours)
	want := ownersOf(t, theirs)
	if len(got) != len(want) {
		t.Errorf("%d records, BIND generates %d", len(got), len(want))
	}
	for _, name := range got {
		if _, found := slices.BinarySearch(want, name); !found {
			t.Errorf("BIND does not generate %s", name)
		}
	}
}

// ownersOf returns the sorted owners of all records in a zone file.
func ownersOf(t *testing.T, path string) []string {
	rrs, err := readAll(path)
	if err != nil {
		t.Fatal(err)
	}
	owners := make([]string, len(rrs))
	for i, rr := range rrs {
		owners[i] = rr.Owner.String()
	}
	slices.Sort(owners)
	return owners
}

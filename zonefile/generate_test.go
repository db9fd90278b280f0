package zonefile

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Both digits and dots count toward the width of nibbles. An even width ends with a dot, so that
// the rest of an ip6.arpa name can follow.
func TestGenerateNibbles(t *testing.T) {
	tests := []struct {
		spec string
		n    int64
		want string
	}{
		{spec: "0,0,n", n: 0, want: "0"},
		{spec: "0,1,n", n: 0, want: "0"},
		{spec: "0,2,n", n: 0, want: "0."},
		{spec: "0,3,n", n: 0, want: "0.0"},
		{spec: "0,4,n", n: 0, want: "0.0."},
		{spec: "0,1,n", n: 0x1a, want: "a.1"},
		{spec: "0,3,n", n: 0x1a, want: "a.1"},
		{spec: "0,4,N", n: 0x1a, want: "A.1."},
		{spec: "0,5,n", n: 0x1a, want: "a.1.0"},
		{spec: "1,2,n", n: 0xff, want: "0.0.1"},
	}

	for _, tt := range tests {
		t.Run(fmt.Sprintf("${%s} of %#x", tt.spec, tt.n), func(t *testing.T) {
			got, ok := appendModified(nil, tt.spec, tt.n)

			require.True(t, ok)
			assert.Equal(t, tt.want, string(got))
		})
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
	require.NoError(t, os.WriteFile(ours, []byte(text), 0o600))

	out, err := exec.Command(checkzone, "-D", "-o", theirs, "t.example", ours).CombinedOutput()
	require.NoError(t, err, string(out))

	assert.Equal(t, ownersOf(t, theirs), ownersOf(t, ours))
}

// ownersOf returns the sorted owners of all records in a zone file.
func ownersOf(t *testing.T, path string) []string {
	rrs, err := readAll(path)
	require.NoError(t, err)

	owners := make([]string, len(rrs))
	for i, rr := range rrs {
		owners[i] = rr.Name.String()
	}
	slices.Sort(owners)
	return owners
}

package nodes_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
)

// versionKeywords are the texts from which releases derive the version of a change, and the marks
// that they read in its author.
var versionKeywords = []string{
	" redirects=off", `,"own":true`, `,"role":"rules"`, `,"factor":`, `,"person":"`, `,"group":"`, `,"token":"`, `,"view":"`,
	`,"types":["POOL"`, `,"types":["ALIAS"`, `,"types":["VIEW"`, `"POOL"`, `["tls://`, `,"tls://`,
	" [owner: git]", " [on trial: 0123abcd]", " undo 0123abcd of ann",
}

// The results that testdata/decoder.go.txt prints.
const (
	isInvalid  = '0'
	isDecoded  = '1'
	isDisputed = '2'
)

// The decoder of the latest release is the reference for random changes in every released version. That release has
// passed the same comparison with its predecessors. It also decodes whatever this release proposes at its level.
func TestLongReleasedCodecs(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	release := LatestRelease()
	encodings, isProposed := randomEncodings(t, release.Level)

	want := decodeWithRelease(t, release.Commit, encodings)

	for i, encoded := range encodings {
		require.Equal(t, string(want[i]), string(decodeResult(encoded)), "%q", encoded)
		if isProposed[i] {
			require.NotEqualValues(t, isInvalid, want[i], "%q is proposed, but %s refuses it", encoded, release.Version)
		}
	}
	assert.Contains(t, want, byte(isDisputed), "the test misses the changes on which releases disagree")
}

func decodeResult(encoded []byte) byte {
	if _, err := record.DecodeChange(encoded); err != nil {
		return isInvalid
	}
	if record.IsDisputed(encoded) {
		return isDisputed
	}
	return isDecoded
}

// randomEncodings encodes random changes in every version up to a level. isProposed has the indexes of those that a
// node would propose.
func randomEncodings(t *testing.T, lastLevel uint16) (encodings [][]byte, isProposed map[int]bool) {
	t.Helper()
	g := newChangeGenerator(1, 6)
	isProposed = map[int]bool{}

	for range 20_000 {
		c := g.changeOfAnyKind()
		encoded, err := c.AppendBinary(nil)
		require.NoError(t, err)
		for version := byte(1); version <= 6; version++ {
			encodings = append(encodings, withVersion(encoded, version))
		}

		for level := uint16(record.FirstStatedLevel); level <= lastLevel; level++ {
			if stated, required := c.AtLevel(level); required == level {
				encoded, err = stated.AppendBinary(nil)
				require.NoError(t, err)
				isProposed[len(encodings)] = true
				encodings = append(encodings, encoded)
			}
		}
	}
	return encodings, isProposed
}

// withVersion returns an encoded change with another version. Version 1 loses the author.
func withVersion(encoded []byte, version byte) []byte {
	const header = 1 + len(record.RequestID{})
	author := []byte{0}
	rest := encoded[header:]
	if encoded[0] > 1 {
		author = rest[:1+int(rest[0])]
		rest = rest[1+int(rest[0]):]
	}
	if version == 1 {
		author = nil
	}
	return slices.Concat([]byte{version}, encoded[1:header], author, rest)
}

// decodeWithRelease returns the decodeResult of a release for each change.
func decodeWithRelease(t *testing.T, commit string, encodings [][]byte) []byte {
	t.Helper()
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar.gz")
	if out, err := exec.Command("git", "-C", "../../..", "archive", "-o", archive, commit, "store").CombinedOutput(); err != nil {
		t.Skipf("source of the release unavailable: %v: %s", err, out)
	}
	UnpackTarGz(t, archive, dir)
	program, err := os.ReadFile(filepath.Join("testdata", "decoder.go.txt"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), program, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module github.com/eider-dns/eider\n\ngo 1.27\n"), 0o644))
	var input, stderr bytes.Buffer
	for _, encoded := range encodings {
		fmt.Fprintf(&input, "%x\n", encoded)
	}
	cmd := exec.Command("go", "run", "-trimpath", "-buildvcs=false", ".")
	cmd.Dir = dir
	cmd.Stdin = &input
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, "%s decoded %d of %d changes", commit, len(out), len(encodings))
	require.Len(t, out, len(encodings), "%s decoded %d of %d changes", commit, len(out), len(encodings))
	return out
}

// keywords returns a text with up to two of versionKeywords.
func (g *changeGenerator) keywords() string {
	text := "v=app1"
	for range g.IntN(3) {
		text += pickRandom(g, versionKeywords...)
	}
	return text
}

// changeOfAnyKind returns a change that combines kinds, types and values at random. Most of these
// changes make no sense to the state machine.
func (g *changeGenerator) changeOfAnyKind() record.Change {
	c := record.Change{Independent: g.chance(15)}
	if g.chance(50) {
		c.By = strings.TrimSpace(g.keywords())
	}
	for !c.Independent && g.chance(20) {
		p := record.Precondition{Kind: record.PreKind(1 + g.IntN(int(record.PreRRsetAndTTL)))}
		p.Type, p.Data = g.anyTypeAndData()
		c.Pre = append(c.Pre, p)
	}
	for len(c.Ops) == 0 || g.chance(20) {
		anyKind := record.OpKind(1 + g.IntN(int(record.OpExpire)))
		op := record.Op{Kind: pickRandom(g, record.OpAdd, record.OpSetting, record.OpSetting, record.OpZoneSetting, anyKind, anyKind)}
		op.Type, op.Data = g.anyTypeAndData()
		if g.chance(20) {
			op.Flags = 1 << g.IntN(8)
		}
		c.Ops = append(c.Ops, op)
	}
	return c
}

// anyTypeAndData returns the number of a type or setting, and values.
func (g *changeGenerator) anyTypeAndData() (t record.Type, data [][]byte) {
	slot := record.Type(g.IntN(11)<<12 + pickRandom(g, 0, 63, 64, 255, 256, 999, 1000, 2047, 2048))
	local := pickRandom(g, record.TypePool, record.TypeAlias, record.TypeView, record.TypeNoAddress)
	t = pickRandom(g, record.Type(g.IntN(27)), record.Type(g.IntN(27)), slot, slot, record.SettingRules, local)
	if t == record.SettingLevel && g.chance(80) {
		return t, [][]byte{binary.BigEndian.AppendUint16(nil, uint16(g.IntN(7)))}
	}
	for range pickRandom(g, 0, 1, 1, 1, 1, 2) {
		data = append(data, []byte(g.keywords()))
	}
	return t, data
}

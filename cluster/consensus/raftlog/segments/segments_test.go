package segments

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"pgregory.net/rapid"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var testID = [16]byte{1, 2, 3}

func create(t testing.TB, size int) (dir string, l *Log) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "log")
	l, err := Create(dir, Options{ID: testID, Size: size})
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	return dir, l
}

func reopen(t testing.TB, dir string, size int) *Log {
	t.Helper()
	l, err := Open(dir, Options{ID: testID, Size: size})
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func closeLog(t testing.TB, l *Log) {
	t.Helper()
	require.NoError(t, l.Close())
}

func entry(index, term uint64, length int) *raft.Log {
	return &raft.Log{
		Index: index, Term: term, Type: raft.LogType(index % 2), Data: bytes.Repeat([]byte{byte(index)}, length),
		AppendedAt: time.Unix(int64(index), 5).UTC(),
	}
}

func fill(t testing.TB, l *Log, from, to uint64, length int) {
	t.Helper()
	for i := from; i <= to; i++ {
		require.NoError(t, l.StoreLog(entry(i, 1, length)))
	}
}

// checkRange fails the test unless the log contains exactly the entries first to last.
func checkRange(t testing.TB, l *Log, first, last uint64) {
	t.Helper()
	gotFirst, firstErr := l.FirstIndex()
	gotLast, lastErr := l.LastIndex()
	require.NoError(t, errors.Join(firstErr, lastErr))
	require.Equal(t, first, gotFirst)
	require.Equal(t, last, gotLast)

	for i := first; i <= last && last > 0; i++ {
		var e raft.Log
		require.NoError(t, l.GetLog(i, &e))
		require.Equal(t, i, e.Index)
	}

	for _, i := range []uint64{first - 1, last + 1} {
		require.ErrorIs(t, l.GetLog(i, new(raft.Log)), raft.ErrLogNotFound, "entry %d", i)
	}
}

func TestEntriesRoundTrip(t *testing.T) {
	dir, l := create(t, 0)
	list := []*raft.Log{
		{Index: 7, Term: 2, Type: raft.LogCommand, Data: []byte("a change"), AppendedAt: time.Unix(5, 6).UTC()},
		{Index: 8, Term: 3, Type: raft.LogNoop},
		{Index: 9, Term: math.MaxUint64, Type: raft.LogConfiguration, Data: []byte{0}, Extensions: []byte("more")},
		{Index: 10, Term: 3, Type: raft.LogBarrier, Data: make([]byte, 100_000)},
	}
	require.NoError(t, l.StoreLogs(list))
	for range 2 {
		for _, want := range list {
			var got raft.Log
			require.NoError(t, l.GetLog(want.Index, &got))
			if len(want.Data) == 0 {
				got.Data = nil
			}
			assert.Equal(t, want, &got)
		}
		closeLog(t, l)
		l = reopen(t, dir, 0)
	}
}

func TestDeleteRange(t *testing.T) {
	const size = 4096
	for _, tt := range []struct {
		rule        string
		do          func(l *Log) error
		first, last uint64 // expected entries; before: 1 to 100
		again       uint64 // expected first entry after reopening, if different
	}{
		{"suffix", func(l *Log) error { return l.DeleteRange(60, 100) }, 1, 59, 0},
		{"suffix, range exceeds the end", func(l *Log) error { return l.DeleteRange(60, math.MaxUint64) }, 1, 59, 0},
		{"prefix", func(l *Log) error { return l.DeleteRange(1, 60) }, 61, 100, 52},
		{"prefix, range starts before the first entry", func(l *Log) error { return l.DeleteRange(0, 60) }, 61, 100, 52},
		{"all entries", func(l *Log) error { return l.DeleteRange(1, 100) }, 0, 0, 0},
		{"range after the end", func(l *Log) error { return l.DeleteRange(101, 200) }, 1, 100, 0},
		{"after deleting all entries, the next one may have any index", func(l *Log) error {
			return errors.Join(l.DeleteRange(1, 100), l.StoreLog(entry(500, 1, 10)), l.StoreLog(entry(501, 1, 10)))
		}, 500, 501, 0},
		{"replace a suffix", func(l *Log) error {
			return errors.Join(l.DeleteRange(60, 100), l.StoreLog(entry(60, 2, 10)))
		}, 1, 60, 0},
		{"suffix that shares a segment with a deleted prefix", func(l *Log) error {
			return errors.Join(l.DeleteRange(1, 60), l.DeleteRange(62, 100))
		}, 61, 61, 52},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			dir, l := create(t, size)
			fill(t, l, 1, 100, 100)
			require.NoError(t, tt.do(l))
			checkRange(t, l, tt.first, tt.last)
			closeLog(t, l)
			if tt.again == 0 {
				tt.again = tt.first
			}
			checkRange(t, reopen(t, dir, size), tt.again, tt.last)
		})
	}
}

func TestInvalidOperations(t *testing.T) {
	_, l := create(t, 0)
	fill(t, l, 1, 10, 10)
	for rule, err := range map[string]error{
		"missing entry":          l.StoreLog(entry(12, 1, 1)),
		"existing entry":         l.StoreLog(entry(10, 1, 1)),
		"wrong order":            l.StoreLogs([]*raft.Log{entry(11, 1, 1), entry(13, 1, 1)}),
		"delete from the middle": l.DeleteRange(4, 5),
	} {
		assert.Error(t, err, "%s: no error", rule)
	}
	checkRange(t, l, 1, 10)
	closeLog(t, l)
	assert.Error(t, l.StoreLog(entry(11, 1, 1)), "appended to a closed log")
	assert.Error(t, l.GetLog(1, new(raft.Log)), "read from a closed log")
}

// A path may contain special characters of file name patterns.
func TestFilesWithSpecialCharactersInPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a[b]*")
	l, err := Create(dir, Options{})
	require.NoError(t, err)
	closeLog(t, l)
	list := Files(dir)
	require.Len(t, list, 1)
	assert.Equal(t, fileName(1), filepath.Base(list[0]))
}

// Files are removed as soon as all their entries are deleted.
func TestUnusedFilesAreRemoved(t *testing.T) {
	const size = 4096
	dir, l := create(t, size)
	fill(t, l, 1, 100, 100)
	all := len(Files(dir))
	require.GreaterOrEqual(t, all, 5)
	for high := uint64(1); high < 100; high++ {
		require.NoError(t, l.DeleteRange(1, high))
		checkRange(t, l, high+1, 100)
	}
	n := len(Files(dir))
	assert.LessOrEqual(t, n, 2, "%d files for one entry", n)
	require.NoError(t, l.DeleteRange(1, 100))
	n = len(Files(dir))
	assert.Equal(t, 1, n, "%d files without entries", n)
}

// An append that exceeds the size of a segment gets its own segment.
func TestLargeAppend(t *testing.T) {
	dir, l := create(t, 4096)
	require.NoError(t, l.StoreLogs([]*raft.Log{entry(1, 1, 3000), entry(2, 1, 3000), entry(3, 1, 100_000)}))
	fill(t, l, 4, 10, 100)
	closeLog(t, l)
	checkRange(t, reopen(t, dir, 4096), 1, 10)
}

// fileContents maps the names of the files in a directory to their content.
type fileContents map[string][]byte

func readFiles(t testing.TB, dir string) fileContents {
	t.Helper()
	out := fileContents{}
	for _, path := range Files(dir) {
		b, err := os.ReadFile(path)
		require.NoError(t, err)
		out[filepath.Base(path)] = b
	}
	return out
}

func (c fileContents) write(t testing.TB, dir string) {
	t.Helper()
	require.NoError(t, errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)))
	for name, b := range c {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
}

// withChange returns a copy with one changed file.
func (c fileContents) withChange(name string, change func(b []byte) []byte) fileContents {
	out := fileContents{}
	maps.Copy(out, c)
	out[name] = change(bytes.Clone(c[name]))
	return out
}

func (c fileContents) newest() string {
	name := ""
	for n := range c {
		name = max(name, n)
	}
	return name
}

// If an append was interrupted at any byte, or if any of its sectors were not written, it has no
// effect, and the next append replaces it.
func TestTornAppend(t *testing.T) {
	dir, l := create(t, 16<<10)
	fill(t, l, 1, 5, 100)
	before := readFiles(t, dir)
	require.NoError(t, l.StoreLogs([]*raft.Log{entry(6, 1, 500), entry(7, 2, 600)}))
	closeLog(t, l)

	after := readFiles(t, dir)
	name := after.newest()
	old := before[name]
	complete := after[name]
	end := len(bytes.TrimRight(complete, "\x00"))
	from := len(bytes.TrimRight(old, "\x00"))
	count := 0

	check := func(description string, torn []byte, last uint64) {
		t.Helper()
		after.withChange(name, func([]byte) []byte { return torn }).write(t, dir)
		l, err := Open(dir, Options{ID: testID, Size: 16 << 10})
		require.NoError(t, err, description)
		defer l.Close()

		checkRange(t, l, 1, last)
		count++
		if count%23 != 0 { // syncs are slow
			return
		}
		fill(t, l, last+1, last+2, 30)
		closeLog(t, l)
		again, err := Open(dir, Options{ID: testID, Size: 16 << 10})
		require.NoError(t, err, "%s, after another append", description)
		defer again.Close()

		checkRange(t, again, 1, last+2)
	}

	step := 1
	if testing.Short() {
		step = 37
	}
	for cut := from; cut < end; cut += step {
		check(fmt.Sprintf("interrupted after %d bytes", cut-from), append(bytes.Clone(complete[:cut]), old[cut:]...), 5)
	}
	check("whole", complete, 7)

	sectors := (end+sectorSize-1)/sectorSize - from/sectorSize
	for missing := 1; missing < 1<<sectors; missing++ {
		torn := bytes.Clone(complete)
		for i := range sectors {
			at := (from/sectorSize + i) * sectorSize
			if missing>>i&1 != 0 {
				copy(torn[at:at+sectorSize], old[at:])
			}
		}

		check(fmt.Sprintf("missing sectors %b", missing), torn, 5)
	}
}

// If any byte of any file is damaged, the last entries are not missing, no entry has wrong content,
// and unreadable entries return an error.
func TestDamageIsDetected(t *testing.T) {
	const size = 4096
	dir, l := create(t, size)
	fill(t, l, 1, 30, 150)
	err := errors.Join(l.DeleteRange(28, 30), l.StoreLogs([]*raft.Log{entry(28, 2, 20), entry(29, 2, 20)}), l.DeleteRange(29, 29))
	require.NoError(t, err)
	fill(t, l, 29, 50, 150)
	closeLog(t, l)

	good := readFiles(t, dir)
	want := map[uint64]*raft.Log{}
	l = reopen(t, dir, size)
	for i := uint64(1); i <= 50; i++ {
		want[i] = new(raft.Log)
		require.NoError(t, l.GetLog(i, want[i]))
	}

	closeLog(t, l)

	found := 0
	harmless := 0
	check := func(description string) {
		l, err := Open(dir, Options{ID: testID, Size: size, ReadOnly: true})
		if errors.Is(err, ErrDamaged) {
			found++
			return
		}
		require.NoError(t, err, description)
		defer l.Close()

		first, _ := l.FirstIndex()
		last, _ := l.LastIndex()
		require.EqualValues(t, 50, last, description)

		for i := first; i <= last; i++ {
			var e raft.Log
			err := l.GetLog(i, &e)
			if errors.Is(err, ErrDamaged) {
				found++
				return
			}
			require.NoError(t, err, "%s: entry %d", description, i)
			require.Equal(t, want[i], &e, description)
		}

		harmless++
	}

	step := 5
	if testing.Short() {
		step = 61
	}

	for name, b := range good {
		end := len(bytes.TrimRight(b, "\x00"))
		good.write(t, dir)
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
		require.NoError(t, err)

		for at := 0; at < end; at += step {
			bit := byte(1) << (at % 8)
			writeAt(t, f, []byte{b[at] ^ bit}, at)
			check(fmt.Sprintf("%s, byte %d ^ %#x", name, at, bit))
			writeAt(t, f, b[at:at+1], at)
		}

		for at := 0; at < end; at += sectorSize { // replace a sector by random data and, except at the very end, by zeros
			writeAt(t, f, bytes.Repeat([]byte{0x77}, sectorSize), at)
			check(fmt.Sprintf("%s, random data at %d", name, at))
			if name != good.newest() || at+4*sectorSize < end {
				writeAt(t, f, make([]byte, sectorSize), at)
				check(fmt.Sprintf("%s, zeros at %d", name, at))
			}
			writeAt(t, f, b[at:at+sectorSize], at)
		}

		f.Close()
	}

	t.Logf("detected %d, harmless %d", found, harmless)
	assert.GreaterOrEqual(t, found, 10*harmless/100, "almost no damage was detected; are the files damaged at all?")
}

func writeAt(t *testing.T, f *os.File, b []byte, at int) {
	t.Helper()
	_, err := f.WriteAt(b, int64(at))
	require.NoError(t, err)
}

func TestDamagedDirectories(t *testing.T) {
	const size = 4096
	dir, l := create(t, size)
	fill(t, l, 1, 100, 100)
	newest := l.Newest()
	closeLog(t, l)
	good := readFiles(t, dir)
	other, o := create(t, size)
	fill(t, o, 1, 100, 100)
	closeLog(t, o)
	for _, tt := range []struct {
		rule string
		do   func() error
		o    Options
		want string
	}{
		{"no files", func() error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) }, Options{}, "no segments"},
		{"missing segment", func() error { return os.Remove(Files(dir)[3]) }, Options{}, "segment 4 is missing"},
		{"missing newest segment", func() error { return os.Remove(Files(dir)[len(Files(dir))-1]) }, Options{Newest: newest}, "is missing"},
		{"truncated segment", func() error { return os.Truncate(Files(dir)[3], 2000) }, Options{}, "says 4096"},
		{"empty newest segment", func() error { return os.Truncate(Files(dir)[len(Files(dir))-1], 0) }, Options{}, "header"},
		{
			"segment of another log with the same ID", func() error { return copyFile(Files(other)[3], Files(dir)[3]) },
			Options{},
			"damaged records",
		},
		{"different ID", func() error { return nil }, Options{ID: [16]byte{9}}, "to another log"},
		{"last entry is missing", func() error { return nil }, Options{Last: 101}, "contained entry 101"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			good.write(t, dir)
			require.NoError(t, tt.do())
			if tt.o.ID == ([16]byte{}) {
				tt.o.ID = testID
			}
			l, err := Open(dir, tt.o)
			if err == nil {
				l.Close()
			}
			assert.ErrorIs(t, err, ErrDamaged)
			assert.ErrorContains(t, err, tt.want)
		})
	}
	_, err := Open(filepath.Join(dir, "none"), Options{})
	assert.ErrorIs(t, err, fs.ErrNotExist, "missing directory")
}

func copyFile(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o600)
}

// Unreadable entries can be deleted with earlier ones. They do not return, and the other entries
// remain readable.
func TestDamagedEntriesCanBeDeleted(t *testing.T) {
	const size = 4096
	dir, l := create(t, size)
	fill(t, l, 1, 100, 100)
	closeLog(t, l)
	path := Files(dir)[1]
	b, err := os.ReadFile(path)
	require.NoError(t, err)

	b[1000] ^= 4
	require.NoError(t, os.WriteFile(path, b, 0o600))
	l = reopen(t, dir, size)

	bad := uint64(0)
	for i := uint64(1); i <= 100; i++ {
		if err := l.GetLog(i, new(raft.Log)); errors.Is(err, ErrDamaged) {
			bad = i
		}
	}
	require.NotZero(t, bad, "the index of the damaged entry")

	require.NoError(t, l.DeleteRange(1, bad))
	checkRange(t, l, bad+1, 100)

	require.NoError(t, l.DeleteRange(bad+1, 60))
	closeLog(t, l)
	checkRange(t, reopen(t, dir, size), 52, 100)
}

// After a failed write, the log rejects changes until it is reopened.
func TestFailedWrite(t *testing.T) {
	dir, l := create(t, 0)
	fill(t, l, 1, 5, 100)
	l.segments[0].file.Close()
	require.Error(t, l.StoreLog(entry(6, 1, 1)), "appended to a closed file")
	require.Error(t, l.StoreLog(entry(6, 1, 1)), "appended after an error")
	last, err := l.LastIndex()
	require.EqualValues(t, 5, last)
	require.NoError(t, err)
	l.Close()
	l = reopen(t, dir, 0)
	checkRange(t, l, 1, 5)
	fill(t, l, 6, 7, 10)
}

// Reads continue while entries are appended and deleted and the log is closed.
func TestConcurrentReaders(t *testing.T) {
	_, l := create(t, 16<<10)
	fill(t, l, 1, 50, 100)
	var wg sync.WaitGroup

	for range 3 {
		wg.Go(func() {
			for {
				first, err := l.FirstIndex()
				if err != nil {
					return
				}
				last, _ := l.LastIndex()
				var e raft.Log
				err = l.GetLog((first+last)/2, &e)
				isExpected := errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, errClosed)
				if !isExpected && !assert.NoError(t, err) {
					return
				}
			}
		})
	}

	next := uint64(51)
	for range 8 {
		fill(t, l, next, next+30, 100)
		require.NoError(t, errors.Join(l.DeleteRange(next+20, next+30), l.DeleteRange(1, next-20)))
		next += 20
	}

	closeLog(t, l)
	wg.Wait()
}

// The log behaves like a map under any sequence of operations, including reopening it.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{2048, 4096, 64 << 10}).Draw(t, "size")
		parent, err := os.MkdirTemp("", "segments")
		require.NoError(t, err)
		defer os.RemoveAll(parent)

		dir := filepath.Join(parent, "log")
		l, err := Create(dir, Options{ID: testID, Size: size})
		require.NoError(t, err)
		defer func() { l.Close() }()

		model := map[uint64]*raft.Log{}
		first := uint64(0)
		last := uint64(0)
		term := uint64(1)

		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				next := last + 1
				if last == 0 {
					next = rapid.Uint64Range(1, 1000).Draw(t, "next")
				}
				var list []*raft.Log

				for range rapid.IntRange(1, 5).Draw(t, "count") {
					list = append(list, entry(next, term, rapid.IntRange(0, 3000).Draw(t, "length")))
					next++
				}
				require.NoError(t, l.StoreLogs(list))
				for _, e := range list {
					model[e.Index] = e
				}

				if last == 0 {
					first = list[0].Index
				}
				last = next - 1
			},
			"suffix": func(t *rapid.T) {
				if last == 0 {
					return
				}
				low := rapid.Uint64Range(first, last).Draw(t, "low")
				require.NoError(t, l.DeleteRange(low, last))
				for i := low; i <= last; i++ {
					delete(model, i)
				}

				last = low - 1
				term++
				if low == first {
					first = 0
					last = 0
				}
			},
			"prefix": func(t *rapid.T) {
				if last == 0 || first == last {
					return
				}
				high := rapid.Uint64Range(first, last-1).Draw(t, "high")
				require.NoError(t, l.DeleteRange(first, high))
				first = high + 1
			},
			"reopen": func(t *rapid.T) {
				require.NoError(t, l.Close())
				l, err = Open(dir, Options{ID: testID, Size: size, Last: last})
				require.NoError(t, err)

				gotFirst, _ := l.FirstIndex()
				require.LessOrEqual(t, gotFirst, first)
				if last > 0 {
					first = gotFirst // a deleted prefix may return
				}
			},
			"": func(t *rapid.T) {
				gotFirst, _ := l.FirstIndex()
				gotLast, _ := l.LastIndex()
				require.Equal(t, first, gotFirst)
				require.Equal(t, last, gotLast)

				for i := first; i <= last && last > 0; i++ {
					var e raft.Log
					require.NoError(t, l.GetLog(i, &e))
					require.Equal(t, i, e.Index)
					require.Equal(t, model[i].Term, e.Term)
					require.Equal(t, string(model[i].Data), string(e.Data))
				}
			},
		})
	})
}

// With any file content, Open and GetLog return entries or an error.
func FuzzOpen(f *testing.F) {
	const size = 4096
	dir, l := create(f, size)
	fill(f, l, 1, 8, 100)
	require.NoError(f, l.DeleteRange(7, 8))
	fill(f, l, 7, 9, 50)
	closeLog(f, l)
	whole, err := os.ReadFile(Files(dir)[0])
	require.NoError(f, err)

	f.Add(whole, uint16(0), byte(0))
	f.Add(whole, uint16(700), byte(4))
	f.Add(whole[:1000], uint16(20), byte(1))

	f.Fuzz(func(t *testing.T, b []byte, at uint16, bits byte) {
		b = bytes.Clone(b)
		if len(b) > 0 {
			b[int(at)%len(b)] ^= bits
		}
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, fileName(1)), b, 0o600))

		l, err := Open(dir, Options{ID: testID, Size: size, ReadOnly: true})
		if err != nil {
			require.ErrorIs(t, err, ErrDamaged)
			return
		}
		defer l.Close()

		first, _ := l.FirstIndex()
		last, _ := l.LastIndex()
		for i := first; i <= last && last > 0; i++ {
			var e raft.Log
			err := l.GetLog(i, &e)
			if err == nil {
				require.Equal(t, i, e.Index)
			}
		}
	})
}

func BenchmarkStoreLog(b *testing.B) {
	_, l := create(b, 0)
	e := entry(1, 1, 200)
	b.ReportAllocs()
	for b.Loop() {
		if err := l.StoreLog(e); err != nil {
			b.Fatal(err)
		}
		e.Index++
	}
}

package zoneload

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

const zoneFileFormat = `$ORIGIN %s
$TTL 300
@ SOA ns1 hostmaster 7 3600 900 1209600 300
@ NS ns1
ns1 A 192.0.2.1
www A 192.0.2.2
www A 192.0.2.3
`

func writeFile(t testing.TB, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func zoneFileText(zone string) string { return fmt.Sprintf(zoneFileFormat, zone) }

func largeZoneFile(records int) string {
	var b strings.Builder
	b.WriteString(zoneFileText("big.test."))
	for i := range records {
		fmt.Fprintf(&b, "n%d 60 A 10.%d.%d.%d\n", i, i>>16&255, i>>8&255, i&255)
	}
	return b.String()
}

// loadFiles loads files and returns a line for each result.
func loadFiles(t testing.TB, l Loader, args ...string) ([]string, error) {
	t.Helper()
	sources, err := ParseSources(args)
	require.NoError(t, err)
	var got []string
	err = l.Load(t.Context(), sources, func(loaded Loaded) {
		switch {
		case loaded.Err != nil:
			got = append(got, "bad "+loaded.Err.Error())
		case loaded.Unchanged:
			got = append(got, "there "+loaded.Zone.String())
		default:
			got = append(got, fmt.Sprintf("loaded %s %d", loaded.Zone, loaded.Records))
		}
	})
	return got, err
}

func TestLoad(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, "b.test.zone", zoneFileText("b.test."))
	a := writeFile(t, dir, "a.test.zone", zoneFileText("a.test."))
	writeFile(t, dir, "readme.txt", "no zone")
	invalid := writeFile(t, t.TempDir(), "bad.zone", zoneFileText("bad.test.")+"www A 192.0.2.999\n")
	large := writeFile(t, t.TempDir(), "big.zone", largeZoneFile(20000))

	tests := []struct {
		rule   string
		loader Loader
		args   []string
		want   []string
	}{
		{rule: "a file", loader: Loader{}, args: []string{a}, want: []string{"loaded a.test. 5"}},
		{rule: "ZONE=FILE", loader: Loader{}, args: []string{"a.test=" + a}, want: []string{"loaded a.test. 5"}},
		{rule: "ZONE=FILE with another zone in it", loader: Loader{}, args: []string{"c.test=" + a}, want: []string{"bad " + a}},
		{
			rule:   "a directory stands for its zone files, in order",
			loader: Loader{},
			args:   []string{dir},
			want:   []string{"loaded a.test. 5", "loaded b.test. 5"},
		},
		{
			rule:   "an invalid file is refused, and the next one is loaded",
			loader: Loader{},
			args:   []string{invalid, a},
			want:   []string{"bad " + invalid + ":8:", "loaded a.test. 5"},
		},
		{
			rule:   "an existing zone is replaced",
			loader: Loader{},
			args:   []string{a, a},
			want:   []string{"loaded a.test. 5", "loaded a.test. 5"},
		},
		{
			rule:   "IfAbsent: an existing zone is skipped",
			loader: Loader{IfAbsent: true},
			args:   []string{"old.test=" + writeFile(t, dir, "old", zoneFileText("old.test."))},
			want:   []string{"there old.test."},
		},
		{rule: "a zone that needs several changes", loader: Loader{}, args: []string{large}, want: []string{"loaded big.test. 20005"}},
		{
			rule:   "a large zone between small ones",
			loader: Loader{},
			args:   []string{a, large, a},
			want: []string{
				"loaded a.test. 5", "loaded big.test. 20005", "loaded a.test. 5",
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			f := newFakeCluster("old.test")
			tt.loader.Proposer = f

			got, err := loadFiles(t, tt.loader, tt.args...)

			require.NoError(t, err)
			require.Len(t, got, len(tt.want))
			for i := range got {
				assert.Regexp(t, "^"+regexp.QuoteMeta(tt.want[i]), got[i])
			}
			assert.Empty(t, f.loads)
			assert.LessOrEqual(t, f.largest, record.MaxEntry/2)
		})
	}
}

// The loaded zone contains the records of the file.
func TestLoadContent(t *testing.T) {
	path := writeFile(t, t.TempDir(), "big.zone", largeZoneFile(5000))
	f := newFakeCluster()
	_, err := loadFiles(t, Loader{Proposer: f}, path)
	require.NoError(t, err)
	want := map[string]int{}
	_, err = zonefile.ReadFile(path, zonefile.Options{}, func(rr zonefile.RR) error { want[rr.Name.String()]++; return nil })
	require.NoError(t, err)
	got := f.zones[record.MustName("big.test")].byOwner
	require.Len(t, got, len(want))
	for owner, n := range want {
		assert.Equal(t, n, got[owner], "%s: %d records, want %d", owner, got[owner], n)
	}
}

// A file in the original format may contain several zones. Its records belong to the closest apex,
// and the number of concurrent loads is limited.
func TestLoadManyZonesOfOneFile(t *testing.T) {
	var b strings.Builder
	const zones = 2*draft.MaxTogether + 3
	for z := range zones {
		fmt.Fprintf(&b, "z%d.test SOA [\"ns1.z%d.test\", \"dns.z%d.test\"]\nz%d.test NS ns1.z%d.test\n", z, z, z, z, z)
		for i := range 100 {
			fmt.Fprintf(&b, "n%d.z%d.test A 192.0.2.%d\n", i, z, i)
		}
	}

	f := newFakeCluster()
	got, err := loadFiles(t, Loader{Proposer: f}, writeFile(t, t.TempDir(), "zf", b.String()))

	require.NoError(t, err)
	require.Len(t, got, zones)
	require.Len(t, f.zones, zones)

	for i, line := range got {
		assert.Equal(t, fmt.Sprintf("loaded z%d.test. 102", i), line)
	}
	assert.LessOrEqual(t, f.open, draft.MaxTogether)
}

// A zone that exists on this node is not proposed again. If the zone of a source is known, the file
// is not read.
func TestLoadKnown(t *testing.T) {
	dir := t.TempDir()
	f := newFakeCluster("a.test", "b.test")
	l := Loader{Proposer: f, IfAbsent: true, Known: func(apex record.Name) bool { return f.zones[apex] != nil }}
	got, err := loadFiles(t, l, writeFile(t, dir, "a.test.zone", zoneFileText("a.test.")),
		"b.test="+writeFile(t, dir, "b", "this is no zone"))
	require.NoError(t, err)
	assert.Equal(t, "there a.test., there b.test.", strings.Join(got, ", "))
	assert.Zero(t, f.calls, "a change was proposed")
}

func TestLoadStrict(t *testing.T) {
	dir := t.TempDir()
	invalid := writeFile(t, dir, "bad.zone", "$ORIGIN x.test.\n@ BOGUS\n")
	a := writeFile(t, dir, "a.zone", zoneFileText("a.test."))
	f := newFakeCluster()
	_, err := loadFiles(t, Loader{Proposer: f, Strict: true}, invalid, a)
	assert.ErrorContains(t, err, invalid, "got %v, want the error of the invalid file", err)
	assert.Zero(t, f.calls, "a change was proposed after the invalid file")
}

// Small zones are proposed in large batches.
func TestLoadMany(t *testing.T) {
	dir := t.TempDir()
	for i := range 1000 {
		writeFile(t, dir, fmt.Sprintf("z%03d.test.zone", i), zoneFileText(fmt.Sprintf("z%03d.test.", i)))
	}
	f := newFakeCluster()

	got, err := loadFiles(t, Loader{Proposer: f}, dir)

	require.NoError(t, err)
	require.Len(t, got, 1000)
	require.Len(t, f.zones, 1000)
	assert.LessOrEqual(t, f.calls, 3, "for 1000 zones")
}

// Versions are first requested one by one, then for all zones at once. A missing zone is not an
// error.
func TestVersionReader(t *testing.T) {
	var names []record.Name
	for i := range maxZoneRequests + 20 {
		names = append(names, record.MustName(fmt.Sprintf("z%d.test", i)))
	}

	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		enc := json.NewEncoder(w)
		switch i := slices.IndexFunc(names, func(n record.Name) bool { return n.String() == r.FormValue("zone") }); {
		case r.URL.Path == "/v1/status":
			enc.Encode(monitor.NodeStatus{Zones: len(names)})
		case r.URL.Path == "/v1/zones":
			for i, name := range names {
				enc.Encode(client.ZoneInfo{Zone: name.String(), Serial: uint32(i)})
			}
			enc.Encode(client.StreamEnd{End: true})
		case i >= 0:
			enc.Encode(client.ZoneDetail{Serial: uint32(i)})
		default:
			http.Error(w, `{"error":"no such zone"}`, http.StatusNotFound)
		}
	}))
	defer node.Close()

	c := client.New(node.Listener.Addr().String())
	defer c.Close()
	r := VersionReader{Node: c}
	for i, name := range names {
		got, err := r.Held(t.Context(), name)
		require.NoError(t, err, "Held(%v)", name)
		assert.Equal(t, ZoneVersion{Exists: true, Serial: uint32(i)}, got, "Held(%v)", name)

		got, err = r.Held(t.Context(), record.MustName("a."+name.String()))
		require.NoError(t, err, "Held(a.%v)", name)
		assert.False(t, got.Exists, "Held(a.%v)", name)
	}
	assert.NotNil(t, r.versions, "the list of all zones")

	largeReader := VersionReader{Node: c, requests: maxZoneRequests + 1, zoneCount: 1_000_000}
	got, err := largeReader.Held(t.Context(), names[3])
	require.NoError(t, err)
	assert.Equal(t, ZoneVersion{Exists: true, Serial: 3}, got, "100 of a million zones")
	assert.Nil(t, largeReader.versions)
}

// A load continues after a time without a leader. Changes whose response was lost are not applied
// twice.
func TestLoadRetriesWithoutLeader(t *testing.T) {
	path := writeFile(t, t.TempDir(), "big.zone", largeZoneFile(30000))
	f := newFakeCluster()
	f.fail = func(call int) error {
		if call%4 == 1 {
			return fmt.Errorf("%w: election", operator.ErrNoLeader)
		}
		return nil
	}

	f.after = func(call int) error {
		if call%4 == 2 {
			return fmt.Errorf("%w: leadership lost", operator.ErrUnknown)
		}
		return nil
	}

	waited := 0
	got, err := loadFiles(t, Loader{Proposer: f, Ready: func(context.Context) error { waited++; return nil }}, path)

	require.NoError(t, err)
	assert.Equal(t, []string{"loaded big.test. 30005"}, got)
	assert.GreaterOrEqual(t, waited, 3)
}

func TestLoadStopsWithContext(t *testing.T) {
	dir := t.TempDir()
	path := writeFile(t, dir, "big.zone", largeZoneFile(30000))
	small := writeFile(t, dir, "a.zone", zoneFileText("a.test."))
	tests := []struct {
		rule  string
		path  string
		fail  func(call int) error
		want  error
		after int // number of loads left open, since the cluster was unreachable
	}{
		{
			rule:  "no leader from the start",
			path:  path,
			fail:  func(int) error { return operator.ErrNoLeader },
			want:  operator.ErrNoLeader,
			after: 0,
		},
		{
			rule: "no leader from the middle",
			path: path,
			fail: func(call int) error {
				if call > 2 {
					return operator.ErrNoLeader
				}
				return nil
			},
			want:  operator.ErrNoLeader,
			after: 1,
		},
		{
			rule:  "no leader, a small zone",
			path:  small,
			fail:  func(int) error { return operator.ErrNoLeader },
			want:  operator.ErrNoLeader,
			after: 0,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			f := newFakeCluster()
			f.fail = tt.fail
			ctx, cancel := context.WithCancel(t.Context())
			ready := func(ctx context.Context) error {
				if f.calls > 1 { // there will be no leader
					cancel()
				}
				return ctx.Err()
			}

			sources, err := ParseSources([]string{tt.path})
			require.NoError(t, err)
			var reported []Loaded
			l := Loader{Proposer: f, Ready: ready}

			err = l.Load(ctx, sources, func(loaded Loaded) { reported = append(reported, loaded) })

			assert.ErrorIs(t, err, tt.want)
			require.Len(t, reported, 1)
			assert.ErrorIs(t, reported[0].Err, err)
			assert.Regexp(t, "^"+regexp.QuoteMeta(tt.path+": zone "), reported[0].Err)
			assert.Empty(t, f.zones)
		})
	}
}

// If the state machine refuses a step of a load, the load is aborted and reported.
func TestLoadRefused(t *testing.T) {
	path := writeFile(t, t.TempDir(), "big.zone", largeZoneFile(30000))
	f := newFakeCluster()
	refusing := &refusingCluster{fakeCluster: f, from: 3}

	got, err := loadFiles(t, Loader{Proposer: refusing}, path)

	require.NoError(t, err)
	require.Len(t, got, 1)
	assert.Contains(t, got[0], "refused: too much")
	assert.Empty(t, f.loads)
}

// refusingCluster refuses the steps of loads after a number of calls.
type refusingCluster struct {
	*fakeCluster
	from int
}

func (r *refusingCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results, err := r.fakeCluster.Propose(ctx, changes)
	if r.calls >= r.from {
		for i := range results {
			if changes[i].Ops[0].Kind == record.OpLoadSets {
				results[i] = record.Result{Status: record.Refused, Reason: "too much"}
			}
		}
	}
	return results, err
}

func TestFileWithAnEqualsSignInItsNameIsASource(t *testing.T) {
	unusual := writeFile(t, t.TempDir(), "a=b", "")

	got, err := ParseSources([]string{unusual})

	require.NoError(t, err)
	require.Len(t, got, 1)
	assert.Equal(t, unusual, got[0].Path)
}

func TestInvalidSourceIsRefused(t *testing.T) {
	dir := t.TempDir()
	unusual := writeFile(t, dir, "a=b", "")

	tests := []struct{ rule, arg, want string }{
		{"a missing file", filepath.Join(dir, "no"), "no such file"},
		{"ZONE=FILE with a missing file", "a.test=" + filepath.Join(dir, "no"), "no such file"},
		{"an invalid zone name", "a..b=" + unusual, "label is empty"},
		{"a directory without zone files", dir, "contains no zone file"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := ParseSources([]string{tt.arg})
			assert.ErrorContains(t, err, tt.want)
		})
	}
}

func TestAllInvalidSourcesAreReported(t *testing.T) {
	dir := t.TempDir()

	_, err := ParseSources([]string{filepath.Join(dir, "x"), filepath.Join(dir, "y")})

	require.Error(t, err)
	assert.Equal(t, 2, strings.Count(err.Error(), "no such file"))
}

func TestNameOfAFileSuggestsItsZone(t *testing.T) {
	dir := t.TempDir()
	for file, want := range map[string]string{
		"example.org.zone":        "example.org.",
		"arpa.zone":               "arpa.",
		"db.example.org":          "example.org.",
		"example.org.db":          "example.org.",
		"db.2.0.192.in-addr.arpa": "2.0.192.in-addr.arpa.",
		"db.local":                "",
		"zone.db":                 "",
		"localhost.zone":          "localhost.",
		"EXAMPLE.ORG.ZONE":        "example.org.",
		"example.org.hosts":       "example.org.",
		"example.org.dns":         "example.org.",
		"example.org":             "example.org.",
		"four.example":            "four.example.",
		"a.co.uk":                 "a.co.uk.",
		"zone.txt":                "",
		"named.conf":              "",
		"example.org.bak":         "",
		"example":                 "",
		"xn--zoe-rma.zone":        "xn--zoe-rma.",
		"2001.db8.zone":           "",
		"192.168.1.db":            "1.168.192.in-addr.arpa.",
		"1.168.192.zone":          "1.168.192.in-addr.arpa.",
		"db.192.168":              "168.192.in-addr.arpa.",
		"192.168.1.0.rev":         "1.168.192.in-addr.arpa.",
		"db.127":                  "127.in-addr.arpa.",
		"db.10.1.2":               "2.1.10.in-addr.arpa.",
		"16.172.zone":             "16.172.in-addr.arpa.",
		"5.4.3.zone":              "",
		"203.0.113.db":            "",
		"1.2.3.4.db":              "",
		"300.1.zone":              "",
	} {
		t.Run(file, func(t *testing.T) {
			got, err := ParseSources([]string{writeFile(t, dir, file, "")})

			require.NoError(t, err)
			if want == "" {
				assert.Empty(t, got[0].Origin)
			} else {
				assert.Equal(t, want, got[0].Origin.Lower().String())
			}
		})
	}
}

// For a directory, all zone files are loaded, and the skipped files are reported. Two different
// files of the same zone are both skipped.
func TestFindSourcesInDirectory(t *testing.T) {
	const text = "$TTL 300\n@ SOA ns1.one.example. h.one.example. 1 7200 900 1209600 300\n@ NS ns1.one.example.\n"
	dir := t.TempDir()
	for _, name := range []string{
		"1.168.192.zone", "192.168.1.db", "db.two.example", "four.example", "one.example.zone", "three.example.hosts",
		"a.example.zone~", "b.example.zone.bak",
	} {
		writeFile(t, dir, name, text)
	}

	writeFile(t, dir, "five.example", "a list of five examples")
	writeFile(t, dir, "cache.db", "no zone")
	require.NoError(t, os.Mkdir(filepath.Join(dir, "old"), 0o700))

	found, err := FindSources([]string{dir})
	require.NoError(t, err)

	var got []string
	for _, src := range found.Sources {
		got = append(got, filepath.Base(src.Path)+" "+src.Origin.String())
	}

	want := []string{
		"1.168.192.zone 1.168.192.in-addr.arpa.", "db.two.example two.example.", "four.example four.example.",
		"one.example.zone one.example.",
		"three.example.hosts three.example.",
	}
	assert.Equal(t, want, got)

	skipped := []string{"cache.db", "five.example", "old/", "192.168.1.db (the same as " + filepath.Join(dir, "1.168.192.zone") + ")"}
	require.Len(t, found.LeftOut, 1)
	assert.Equal(t, skipped, found.LeftOut[0].Files)
	assert.Equal(t, []string{"a.example.zone~", "b.example.zone.bak"}, found.LeftOut[0].Backups)

	writeFile(t, dir, "one.example.db", text+"www A 192.0.2.1\n")
	found, err = FindSources([]string{dir})
	assert.ErrorContains(t, err, "both files of the zone one.example. and differ", "two files of one zone")
	assert.Len(t, found.Sources, len(want)-1)
}

// A lenient load accepts a CNAME next to other data and emits one warning.
func TestLenientLoadWarns(t *testing.T) {
	dir := t.TempDir()
	master := writeFile(t, dir, "master", zoneFileText("a.test.")+"c CNAME www\nc TXT \"beside\"\nc TXT \"again\"\nd CNAME www\n")
	ancestor := writeFile(t, dir, "ancestor",
		"b.test A 192.0.2.1\nb.test CNAME x.test\nb.test NS ns.test.\nb.test SOA [\"ns.test\", \"h.test\"]\n")

	for _, tt := range []struct{ path, where string }{{path: master, where: ":9:"}, {path: ancestor, where: ":"}} {
		for _, lenient := range []bool{true, false} {
			var warned []string
			_, err := loadFiles(t, Loader{
				Proposer: newFakeCluster(), Lenient: lenient,
				Warn: func(w zonefile.Warning) {
					if strings.Contains(w.What, "CNAME") {
						warned = append(warned, w.String())
					}
				},
			}, tt.path)
			require.NoError(t, err)

			if !lenient && tt.path != ancestor { // that format is always loaded leniently
				assert.Empty(t, warned)
				continue
			}
			require.Len(t, warned, 1)
			assert.Contains(t, warned[0], tt.path+tt.where)
		}
	}
}

// Concurrent changes during a load are preserved: the load is refused.
func TestLoadOverChanges(t *testing.T) {
	dir := t.TempDir()
	small := writeFile(t, dir, "small.zone", zoneFileText("big.test."))
	large := writeFile(t, dir, "big.zone", largeZoneFile(3000))
	edit := record.MustName("edit.big.test")

	tests := []struct {
		rule      string
		exists    bool // the zone exists before the load
		args      []string
		force     bool
		want      []string // part of the result for each file
		preserved bool     // the concurrent change is preserved
	}{
		{
			rule:   "a zone that needs several changes",
			exists: true,
			args:   []string{large},
			want: []string{
				"zone big.test. has serial 8, not 7: it was changed in the meantime; nothing was done: load it again, or use --force",
			},
			preserved: true,
		},
		{
			rule:      "a zone that fits one change",
			exists:    true,
			args:      []string{small},
			force:     false,
			want:      []string{"has serial 8, not 7: it was changed in the meantime"},
			preserved: true,
		},
		{
			rule:      "a zone that is created in the meantime",
			exists:    false,
			args:      []string{large},
			force:     false,
			want:      []string{"zone big.test. exists: it was changed in the meantime"},
			preserved: true,
		},
		{
			rule:      "the next file of the same zone is refused, too",
			exists:    true,
			args:      []string{large, small},
			force:     false,
			want:      []string{"changed in the meantime", "changed in the meantime"},
			preserved: true,
		},
		{rule: "with --force", exists: true, args: []string{large}, force: true, want: []string{"loaded big.test. 3005"}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			d := zonetest.NewProposer(t)
			if tt.exists {
				_, err := loadFiles(t, Loader{Proposer: d, Held: versionsIn(d)}, small)
				require.NoError(t, err)
			}

			editing := &editingProposer{Proposer: d, edit: func() {
				if !tt.exists {
					_, err := loadFiles(t, Loader{Proposer: d}, small)
					require.NoError(t, err)
				}
				res, err := d.Propose(t.Context(), []record.Change{
					{Ops: []record.Op{{Kind: record.OpAdd, Name: edit, Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 9}}}}},
				})
				require.NoError(t, err)
				require.Equal(t, record.OK, res[0].Status)
			}}

			l := Loader{Proposer: editing, Held: versionsIn(d)}
			if tt.force {
				l.Held = nil
			}

			got, err := loadFiles(t, l, tt.args...)
			require.NoError(t, err)
			require.Len(t, got, len(tt.want))

			for i := range got {
				assert.Contains(t, got[i], tt.want[i])
			}

			v := d.View()
			defer v.Close()

			z, _ := v.FindZone(record.MustName("big.test"))
			assert.Equal(t, tt.preserved, v.Get(z.ID, edit.Key(), record.TypeA) != nil, "whether the concurrent change is preserved")
		})
	}

	t.Run("several files of one zone are no conflict", func(t *testing.T) {
		d := zonetest.NewProposer(t)

		got, err := loadFiles(t, Loader{Proposer: d, Held: versionsIn(d)}, small, small, large, small)

		require.NoError(t, err)
		assert.NotContains(t, strings.Join(got, " "), "bad")
	})
}

// editingProposer makes a concurrent change before the first proposal.
type editingProposer struct {
	*zonetest.Proposer
	edit func()
}

func (p *editingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if p.edit != nil {
		p.edit()
		p.edit = nil
	}
	return p.Proposer.Propose(ctx, changes)
}

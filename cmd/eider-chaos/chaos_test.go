package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestMain(m *testing.M) {
	eidertest.IsolateTests()
	os.Exit(m.Run())
}

// buildBinary builds eider in a temporary directory.
func buildBinary(t *testing.T) string {
	t.Helper()
	bin, err := eidertest.Build(t.TempDir())
	require.NoError(t, err)
	return bin
}

// chaosSeed is fixed by default, so that a failure points to a code change, not to a new schedule.
var chaosSeed = testenv.Seed(20261121)

// A three-node cluster passes all checks under random faults.
func TestLongChaos(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	dir, err := os.MkdirTemp("", "eider-chaos-test-") // kept if the run fails
	require.NoError(t, err)
	var out strings.Builder
	o := options{bin: buildBinary(t), dir: filepath.Join(dir, "run"), seed: chaosSeed, duration: 45 * time.Second, nodes: 3, out: &out}
	ok, err := o.runOnce(context.Background())
	t.Log(out.String())
	require.NoError(t, err)
	require.True(t, ok)
	assert.NoError(t, os.RemoveAll(dir))
}

// Faults that return no error are reported or survived, and their problems end with them.
func TestLongSilentFaults(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	var out strings.Builder

	o := options{
		bin: buildBinary(t), dir: t.TempDir(), seed: chaosSeed, nodes: 3, once: true, light: true, out: &out,
		only: []string{"mtu-follower", "blocked-log", "delete-files"},
	}

	hasPassed, err := o.runOnce(context.Background())
	t.Log(out.String())

	require.NoError(t, err)
	require.True(t, hasPassed)
	assert.Contains(t, out.String(), fmt.Sprintf("%q reported", lacksChange))
}

// No response is bogus while a zone is signed and its key is rolled over, although the leader is
// killed at each transition. The mutant that ignores the timing rule fails. `eider-chaos -only
// dnssec` runs all steps.
func TestLongSignedZones(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	for _, program := range []string{
		"unbound", "named", "nsd", "dnssec-cds", "nsupdate", "ldns-verify-zone", "dnssec-verify", "kzonecheck",
	} {
		if _, err := findProgram(program); err != nil {
			t.Skip(err)
		}
	}

	tests := []struct {
		mutant, wantOutput string
		steps              int
	}{
		{mutant: "", wantOutput: "  green\n", steps: 2},
		{
			mutant:     "no-rule",
			wantOutput: "is bogus",
			steps:      len(signedSteps),
		}, // it ends in the first rollover, unless that is slow enough to be safe
	}

	for _, tt := range tests {
		t.Run(tt.mutant, func(t *testing.T) {
			var out strings.Builder
			o := options{
				dir: filepath.Join(t.TempDir(), "run"), seed: chaosSeed, steps: tt.steps, signed: true, mutant: tt.mutant,
				nodes: 3, out: &out,
			}

			hasPassed, err := o.runOnce(context.Background())
			t.Log(out.String())

			require.NoError(t, err)
			require.Equal(t, tt.mutant == "", hasPassed)
			require.Contains(t, out.String(), tt.wantOutput)
		})
	}
}

// A deliberate break makes the run fail.
func TestLongBreaksFailTheRun(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin := buildBinary(t)
	for _, tt := range []struct{ breaks, wantOutput string }{
		{"lose", "lost 1,"},
		{"double", "resurrected 1,"},
		{"silent", "did not answer"},
	} {
		t.Run(tt.breaks, func(t *testing.T) {
			var out strings.Builder
			dir := t.TempDir()
			o := options{
				bin: bin, dir: dir, seed: 1, duration: 2 * time.Second, nodes: 3, only: []string{"pause-one"}, breaks: tt.breaks, out: &out,
			}
			ok, err := o.runOnce(context.Background())
			require.NoError(t, err)
			require.False(t, ok, breaks[tt.breaks])
			assert.Contains(t, out.String(), tt.wantOutput, breaks[tt.breaks])
			if tt.breaks != "silent" || runtime.GOOS != "linux" {
				return
			}
			text, err := os.ReadFile(filepath.Join(dir, threadDumpFile))
			require.NoError(t, err, "no thread dump of the unresponsive node")
			assert.Contains(t, string(text), "thread ", "no thread dump of the unresponsive node")
		})
	}
}

// Every mutant compiles. TestLongWriteErrors covers the instrumented build.
func TestLongMutantsCompile(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	for _, name := range mutantNames() {
		flags, err := editedSource(t.TempDir(), mutants[name].edits)
		require.NoError(t, err, "%s: cannot edit the source", name)
		args := append([]string{"build"}, flags...)
		for _, e := range mutants[name].edits {
			args = append(args, path.Join(e.module, path.Dir(e.file)))
		}
		_, err = goCommand(args...)
		assert.NoError(t, err, "the mutant %s does not compile", name)
	}
}

// The marker or the text of each edit occurs exactly once.
func TestEditsFitTheSource(t *testing.T) {
	dirs := map[string]string{}
	builds := map[string][]edit{"the instrumented build": instrumentation(), "the faulty signer": spoiling}
	for name, m := range mutants {
		builds["mutant "+name] = m.edits
	}
	for name, edits := range builds {
		files := map[string]string{}
		for _, e := range edits {
			if dirs[e.module] == "" {
				top, err := moduleDir(e.module)
				require.NoError(t, err)
				dirs[e.module] = top
			}
			file := filepath.Join(dirs[e.module], e.file)
			source, err := e.apply(files[file], file)
			require.NoError(t, err, "%s: cannot edit the source", name)
			files[file] = source
		}
	}
}

func TestScheduleIsDeterministicAndCoversAllKinds(t *testing.T) {
	session := func(seed uint64) *session {
		return &session{
			options: options{seed: seed, duration: 30 * time.Minute, instrumented: "x", out: io.Discard},
			disks:   &disks{mounted: true},
		}
	}

	plan := session(7).plan()
	again := session(7).plan()
	other := session(8).plan()
	seen := map[string]bool{}

	for i, f := range plan {
		seen[f.kind.name] = true
		require.Equal(t, again[i].String(), f.String())
		require.Equal(t, again[i].seed, f.seed)

		for _, g := range plan[:i] {
			overlap := f.at < g.at+g.length && g.at < f.at+f.length
			if overlap {
				assert.False(t, f.kind.exclusive, "%v overlaps %v", f, g)
				assert.False(t, g.kind.exclusive, "%v overlaps %v", f, g)
				assert.NotEqual(t, g.kind.network, f.kind.network, "%v overlaps %v", f, g)
			}
		}
	}

	assert.Len(t, seen, len(faultKinds))
	assert.NotEqual(t, other[0].seed, plan[0].seed)
}

func TestScheduleOfLastingKinds(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		options options
		want    bool
	}{
		{"not in a short run", options{duration: minLastingRun - 1}, false},
		{"in a long run", options{duration: 3 * minLastingRun}, true},
		{"if they are named", options{duration: time.Minute, only: []string{"mtu-leader"}}, true},
		{"with -once", options{once: true}, true},
	} {
		s := &session{options: tt.options, disks: &disks{}}
		plan := s.plan()
		got := slices.ContainsFunc(plan, func(f fault) bool { return f.kind.lasting })
		assert.Equal(t, tt.want, got, "%s: the plan is %v, want a lasting fault", tt.rule, plan)
		if s.once {
			assert.Len(t, plan, len(s.enabledKinds()), tt.rule)
		}
	}
}

// historyOf returns a history of one RRset with one operation per second, each lasting 0.5 s.
func historyOf(list ...entry) []entry {
	for i := range list {
		list[i].op.rrset = "r"
		if list[i].ret == 0 {
			list[i].call = time.Duration(i) * time.Second
			list[i].ret = time.Duration(i)*time.Second + time.Second/2
		}
	}
	return list
}

func TestCheckRRsets(t *testing.T) {
	ok := outcome{status: record.OK}
	for _, tt := range []struct {
		rule    string
		entries []entry
		final   mask
		good    bool
	}{
		{"added record is present", historyOf(entry{op: op{action: add, value: 1}, out: ok}), 0b0010, true},
		{"added record is lost", historyOf(entry{op: op{action: add, value: 1}, out: ok}), 0, false},
		{
			"removed record is resurrected",
			historyOf(entry{op: op{action: add, value: 1}, out: ok}, entry{op: op{action: remove, value: 1}, out: ok}), 0b0010, false,
		},
		{"rejected change is applied", historyOf(entry{op: op{action: add, value: 1}, out: outcome{known: true}}), 0b0010, false},
		{"unknown outcome, applied", historyOf(entry{op: op{action: add, value: 1}}), 0b0010, true},
		{"unknown outcome, not applied", historyOf(entry{op: op{action: add, value: 1}}), 0, true},
		{
			"unknown outcome, applied late",
			historyOf(entry{op: op{action: add, value: 1}}, entry{op: op{action: clearAll}, out: outcome{status: record.NotFound}}),
			0b0010, true,
		},
		{
			"matching cas succeeds",
			historyOf(entry{op: op{action: replace, value: 0}, out: ok}, entry{op: op{action: cas, old: 0b0001, value: 2}, out: ok}),
			0b0100, true,
		},
		{"mismatching cas is refused", historyOf(entry{op: op{action: replace, value: 0}, out: ok}, entry{
			op:  op{action: cas, old: 0b0010, value: 2},
			out: outcome{status: record.Refused},
		}), 0b0001, true},
		{
			"mismatching cas succeeds",
			historyOf(entry{op: op{action: replace, value: 0}, out: ok}, entry{op: op{action: cas, old: 0b0010, value: 2}, out: ok}),
			0b0100, false,
		},
		{"two concurrent cas from one state succeed", historyOf(entry{op: op{action: cas, value: 1}, out: ok, call: 1, ret: 10}, entry{
			op: op{action: cas, value: 2}, out: ok, call: 1, ret: 10,
		}), 0b0100, false},
		{
			"UNCHANGED for a missing record",
			historyOf(entry{op: op{action: add, value: 1}, out: outcome{status: record.Unchanged}}), 0b0010, false,
		},
	} {
		bad, _ := checkRRsets(tt.entries, map[string]mask{"r": tt.final}, realTimeOrder)
		assert.Equal(t, tt.good, len(bad) == 0, "%s: the violations are %q, want none: %t", tt.rule, bad, tt.good)
	}
}

// A read at index i returns the state after entry i, on any node and at any consistency level.
func TestCheckLogOrder(t *testing.T) {
	ok := outcome{status: record.OK}
	seen := func(m mask) outcome { return outcome{status: record.OK, state: m} }
	for _, tt := range []struct {
		rule    string
		entries []entry
		good    bool
	}{
		{"later read sees the change", historyOf(entry{op: op{action: add, value: 1}, out: ok, index: 5}, entry{
			op: op{action: read}, out: seen(0b0010), index: 5,
		}), true},
		{
			"later read misses the change",
			historyOf(entry{op: op{action: add, value: 1}, out: ok, index: 5}, entry{op: op{action: read}, out: seen(0), index: 5}), false,
		},
		{
			"stale read is correct at its index",
			historyOf(entry{op: op{action: add, value: 1}, out: ok, index: 5}, entry{op: op{action: read}, out: seen(0), index: 4}), true,
		},
		{"earlier read sees the change", historyOf(entry{op: op{action: read}, out: seen(0b0010), index: 4}, entry{
			op: op{action: add, value: 1}, out: ok, index: 5,
		}), false},
	} {
		bad, _ := checkRRsets(tt.entries, map[string]mask{"r": 0b0010}, logOrder)
		assert.Equal(t, tt.good, len(bad) == 0, "%s: the violations are %q, want none: %t", tt.rule, bad, tt.good)
	}
}

func TestCheckReads(t *testing.T) {
	at := func(level client.Level) op { return op{action: read, level: level} }
	local := at(client.Level{Consistency: client.Local})
	linear := at(client.Level{Consistency: client.Linearizable})
	ok := outcome{status: record.OK}
	for _, tt := range []struct {
		rule    string
		entries []entry
		check   func([]entry) []string
		good    bool
	}{
		{
			"session read reaches its index",
			historyOf(entry{op: at(client.Level{Consistency: client.Session, Index: 7}), index: 7}), checkReads, true,
		},
		{
			"session read is below its index",
			historyOf(entry{op: at(client.Level{Consistency: client.Session, Index: 7}), index: 6}), checkReads, false,
		},
		{"index stays the same", historyOf(entry{op: local, index: 6}, entry{op: local, index: 6}), checkReads, true},
		{"index decreases", historyOf(entry{op: local, index: 6}, entry{op: local, index: 5}), checkReads, false},
		{
			"index decreases after data loss",
			historyOf(entry{op: local, index: 6}, entry{op: local, index: 5, dataLosses: 1}), checkReads, true,
		},
		{"another node lags", historyOf(entry{op: local, index: 6}, entry{op: local, index: 5, node: 1}), checkReads, true},
		{
			"two nodes, one index, two contents",
			historyOf(entry{op: local, index: 6}, entry{op: local, index: 6, node: 1, out: outcome{state: 0b0010}}), checkReads, false,
		},
		{"stale local read", historyOf(entry{op: op{action: add, value: 1}, out: ok}, entry{op: local, out: ok}), checkRealTime, true},
		{
			"stale linearizable read",
			historyOf(entry{op: op{action: add, value: 1}, out: ok}, entry{op: linear, out: ok}), checkRealTime, false,
		},
	} {
		bad := tt.check(tt.entries)
		assert.Equal(t, tt.good, len(bad) == 0, "%s: the violations are %q, want none: %t", tt.rule, bad, tt.good)
	}
}

// checkRealTime runs checkRRsets for an RRset whose final state is {1}.
func checkRealTime(entries []entry) []string {
	bad, _ := checkRRsets(entries, map[string]mask{"r": 0b0010}, realTimeOrder)
	return bad
}

func TestCheckSerials(t *testing.T) {
	ok := outcome{status: record.OK}
	for _, tt := range []struct {
		rule    string
		entries []entry
		good    bool
	}{
		{"in order", []entry{{out: ok, call: 1, ret: 2, serial: 1}, {out: ok, call: 3, ret: 4, serial: 2}}, true},
		{"concurrent, in any order", []entry{{out: ok, call: 1, ret: 4, serial: 2}, {out: ok, call: 2, ret: 3, serial: 1}}, true},
		{"sequential, in the wrong order", []entry{{out: ok, call: 1, ret: 2, serial: 2}, {out: ok, call: 3, ret: 4, serial: 1}}, false},
		{"one serial for two changes", []entry{{out: ok, call: 1, ret: 4, serial: 1}, {out: ok, call: 2, ret: 3, serial: 1}}, false},
	} {
		bad := checkSerials(tt.entries)
		assert.Equal(t, tt.good, len(bad) == 0, "%s: the violations are %q, want none: %t", tt.rule, bad, tt.good)
	}
}

func TestCheckFinalSerial(t *testing.T) {
	ok := entry{out: outcome{status: record.OK}}
	unknown := entry{}
	rejected := entry{out: outcome{known: true}}
	for _, tt := range []struct {
		rule   string
		serial uint32
		good   bool
	}{
		{"one fewer than acknowledged", 11, false},
		{"as many as acknowledged", 12, true},
		{"including the unknown outcome", 13, true},
		{"including the rejected change", 14, false},
	} {
		s := &session{initialSerial: 10, options: options{out: io.Discard}}
		s.checkFinalSerial([]entry{ok, ok, unknown, rejected}, tt.serial)
		assert.Equal(t, tt.good, len(s.failures) == 0, "%s: the violations are %q, want none: %t", tt.rule, s.failures, tt.good)
	}
}

func TestCheckMarkers(t *testing.T) {
	pair := [2]string{"p-a", "p-b"}
	for _, tt := range []struct {
		rule    string
		expect  map[string]presence
		pairs   [][2]string
		records map[string]int
		good    bool
	}{
		{"acknowledged and present", map[string]presence{"m": present}, nil, map[string]int{"m": 1}, true},
		{"acknowledged and missing", map[string]presence{"m": present}, nil, nil, false},
		{"duplicate", map[string]presence{"m": present}, nil, map[string]int{"m": 2}, false},
		{"removed and present", map[string]presence{"m": absent}, nil, map[string]int{"m": 1}, false},
		{"unknown and present", map[string]presence{"m": either}, nil, map[string]int{"m": 1}, true},
		{"unknown and missing", map[string]presence{"m": either}, nil, nil, true},
		{"never added", nil, nil, map[string]int{"m": 1}, false},
		{
			"unknown transaction, both records",
			map[string]presence{"p-a": either, "p-b": either},
			[][2]string{pair},
			map[string]int{"p-a": 1, "p-b": 1},
			true,
		},
		{
			"unknown transaction, one record",
			map[string]presence{"p-a": either, "p-b": either},
			[][2]string{pair},
			map[string]int{"p-a": 1},
			false,
		},
		{
			"acknowledged transaction, one removal unknown",
			map[string]presence{"p-a": either, "p-b": either},
			nil,
			map[string]int{"p-a": 1},
			true,
		},
	} {
		s := &session{counts: map[string]int{}, options: options{out: io.Discard}}
		s.clients = []*loadClient{{expect: tt.expect, pairs: tt.pairs}}
		records := map[string]int{}
		maps.Copy(records, tt.records)
		s.checkMarkers(records)
		assert.Equal(t, tt.good, s.failed == 0, "%s: the violations are %q, want none", tt.rule, s.failures)
	}
}

package nodes_test

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// countersSource makes a node write and reset its coverage counters on a signal. A build overlay
// adds it to counterHookPackage.
//
//go:embed testdata/counters.go.txt
var countersSource []byte

const counterHookPackage = "store/util/scheduling"

// instrumentedPackages returns the packages of the binary except counterHookPackage, for -coverpkg.
func instrumentedPackages(t *testing.T) string {
	t.Helper()
	var out []byte
	var err error
	eidertest.Fetching(func() {
		out, err = exec.Command("go", "list", "-deps",
			"-f", "{{with .Module}}{{if .Main}}{{$.ImportPath}}{{end}}{{end}}", "../../eider").Output()
	})
	require.NoError(t, err)
	return strings.Join(slices.DeleteFunc(strings.Fields(string(out)), func(p string) bool {
		return strings.HasSuffix(p, "/"+counterHookPackage)
	}), ",")
}

// A change sent to a follower is encoded once, and decoded only where it must be inspected. The
// test logs the files on the change's path.
func TestLongChangeEncodingCost(t *testing.T) {
	eidertest.Long(t)
	bin := buildWithCounters(t)
	c := NewCluster(t, 3, nil)
	c.Bin = bin
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))

	for i, node := range c.Nodes {
		node.Env = []string{"GOCOVERDIR=" + t.TempDir(), "COUNTERS=" + counterDirPrefix(node)}
		require.NoError(t, node.Start([][]string{{"-z", ZoneFile(c)}, nil, nil}[i]...))
	}

	leader := LeaderIndex(t, c)
	follower := (leader + 1) % 3
	WaitData(t, c.Nodes[follower], "www.zone.test.", 1, "192.0.2.80")

	paths := []*changePath{{node: c.Nodes[follower]}, {node: c.Nodes[leader]}}
	const changes = 5
	for i := range changes {
		for _, p := range paths {
			p.readCounters(t)
		}
		start := time.Now()
		WantLine(t, c.Nodes[follower], fmt.Sprintf("ADD: way%d.zone.test. 60 A 192.0.2.1", i), "OK")
		elapsed := time.Since(start)
		for _, p := range paths {
			p.addChangeSample(p.readCounters(t))
		}

		start = time.Now()
		testenv.Until(t, "the cluster has been idle for longer than the change took", func() bool {
			return time.Since(start) > 2*elapsed
		})
		for _, p := range paths {
			p.addIdleSample(p.readCounters(t))
		}
	}

	if LeaderIndex(t, c) != leader {
		t.Skip("the leader changed")
	}

	logFilesOnPaths(t, paths)

	encode := codecBlock(t, "Change.AppendBinary")
	decode := codecBlock(t, "DecodeChange")

	tests := []struct {
		role             string
		encoded, decoded int
	}{{role: "follower", encoded: 1, decoded: 1}, {role: "leader", encoded: 0, decoded: 2}}

	for i, tt := range tests {
		encoded := paths[i].minCounts[encode]
		decoded := paths[i].minCounts[decode]
		t.Logf("the %s encodes it %d times and decodes it %d times", tt.role, encoded, decoded)
		assert.LessOrEqual(t, encoded, tt.encoded, "the %s", tt.role)
		assert.LessOrEqual(t, decoded, tt.decoded, "the %s", tt.role)
	}
}

// buildWithCounters builds a binary that reports its coverage counters while it runs.
func buildWithCounters(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)

	hook := filepath.Join(dir, "counters.go")
	require.NoError(t, os.WriteFile(hook, countersSource, 0o644))
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(root, counterHookPackage, "counters.go"): hook}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o644))

	bin, err := eidertest.Build(dir, "-cover", "-covermode=atomic", "-coverpkg="+instrumentedPackages(t),
		"-overlay="+filepath.Join(dir, "overlay.json"))
	require.NoError(t, err)
	return bin
}

func logFilesOnPaths(t *testing.T, paths []*changePath) {
	t.Helper()
	files := map[string]bool{}
	for _, p := range paths {
		for block := range p.minCounts {
			if !p.idleBlocks[block] {
				name, _, _ := strings.Cut(block, ":")
				files[name] = true
			}
		}
	}

	t.Logf("a change sent to a follower runs through %d files on the follower and the leader:\n%s",
		len(files), strings.Join(slices.Sorted(maps.Keys(files)), "\n"))
}

// blockCounts maps the position of a code block to its execution count.
type blockCounts map[string]int

// changePath is the code that changes execute on one node.
type changePath struct {
	node       *eidertest.Node
	samples    int
	minCounts  blockCounts     // of the blocks that ran for every change
	idleBlocks map[string]bool // blocks that ran without a change
}

// counterDirPrefix returns the prefix of the directories to which a node writes its counters.
func counterDirPrefix(node *eidertest.Node) string { return node.DataDir + "-counters" }

// readCounters returns the counts since the previous call.
func (p *changePath) readCounters(t *testing.T) blockCounts {
	t.Helper()
	dir := counterDirPrefix(p.node) + strconv.Itoa(p.samples)
	p.samples++
	p.node.Signal(syscall.SIGUSR2)
	testenv.Until(t, "the counters are written", func() bool { _, err := os.Stat(dir); return err == nil })
	profile := dir + ".txt"
	out, err := exec.Command("go", "tool", "covdata", "textfmt", "-i", dir, "-o", profile).CombinedOutput()
	require.NoError(t, err, "go tool covdata failed: %v: %s", err, out)
	f, err := os.Open(profile)
	require.NoError(t, err)
	defer f.Close()
	counts := blockCounts{}
	for s := bufio.NewScanner(f); s.Scan(); {
		block, rest, _ := strings.Cut(s.Text(), ",") // FILE:LINE.COLUMN,LINE.COLUMN STATEMENTS COUNT
		if n, err := strconv.Atoi(rest[strings.LastIndexByte(rest, ' ')+1:]); err == nil && n > 0 {
			counts[strings.TrimPrefix(block, "github.com/eider-dns/eider/")] += n
		}
	}
	return counts
}

// addChangeSample records the counts for one change.
func (p *changePath) addChangeSample(c blockCounts) {
	if p.minCounts == nil {
		p.minCounts = c
	}
	for block, n := range p.minCounts {
		p.minCounts[block] = min(n, c[block])
		if p.minCounts[block] == 0 {
			delete(p.minCounts, block)
		}
	}
}

// addIdleSample records the blocks that ran while there was no change.
func (p *changePath) addIdleSample(c blockCounts) {
	if p.idleBlocks == nil {
		p.idleBlocks = map[string]bool{}
	}
	for block := range c {
		p.idleBlocks[block] = true
	}
}

// codecBlock returns the blockCounts key of the first block of a function in codec.go.
func codecBlock(t *testing.T, name string) string {
	t.Helper()
	const file = "store/record/codec.go"
	set := token.NewFileSet()
	f, err := parser.ParseFile(set, "../../../"+file, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	i := slices.IndexFunc(f.Decls, func(d ast.Decl) bool {
		fn, ok := d.(*ast.FuncDecl)
		if !ok {
			return false
		}
		if fn.Recv == nil {
			return fn.Name.Name == name
		}
		star, ok := fn.Recv.List[0].Type.(*ast.StarExpr)
		return ok && star.X.(*ast.Ident).Name+"."+fn.Name.Name == name
	})
	require.GreaterOrEqual(t, i, 0, "%s has no %s", file, name)
	at := set.Position(f.Decls[i].(*ast.FuncDecl).Body.Lbrace)
	return fmt.Sprintf("%s:%d.%d", file, at.Line, at.Column)
}

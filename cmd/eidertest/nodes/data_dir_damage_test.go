package nodes_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	damageRounds   = flag.Int("folders", 18, "number of damaged data directories in TestLongDamagedDataDirs")
	damageSeed     = flag.Uint64("folder-seed", testenv.Seed(1), "seed of the random damage in TestLongDamagedDataDirs")
	damageClusters = flag.Int("folder-clusters", 3, "number of clusters that share the work of TestLongDamagedDataDirs")
)

// dataDirFiles are the files that a node reads when it starts.
var dataDirFiles = []string{"store.db", "raft.db", "identity.json", "commit-hint"}

// damageCandidates returns the files of a data directory that may be damaged. Log segments, if any,
// are repeated so that they are picked about as often as all other files together.
func damageCandidates(dir string) []string {
	names := slices.Clone(dataDirFiles)
	list, _ := filepath.Glob(filepath.Join(dir, "raft.wal", "*.seg")) // the pattern is valid
	for len(list) > 0 && len(names) < 2*len(dataDirFiles) {
		for _, path := range list {
			names = append(names, filepath.Join("raft.wal", filepath.Base(path)))
		}
	}
	return names
}

// A node recovers automatically from any damage to its files while it is stopped, from a reverted
// disk, and from the deletion of files while it runs. It does not exit, never returns a wrong answer
// (stale data, REFUSED and SERVFAIL are allowed), and accepts changes and votes again. `make damage`
// runs a thousand rounds.
//
// One cluster stores its log in bbolt; all do with EIDER_LOG_STORE=bolt.
func TestLongDamagedDataDirs(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	// Data directories of another cluster with the same node IDs and zone name.
	foreign := StartCluster(t, 3, nil)
	WantLine(t, foreign.Nodes[0], "REMOVE: www.zone.test A 192.0.2.80", "OK")
	WantLine(t, foreign.Nodes[0], "ADD: www.zone.test A 198.51.100.66", "OK")
	WantLine(t, foreign.Nodes[0], "ADD: stranger.zone.test A 198.51.100.66", "OK")
	foreignDirs := map[string]string{} // node ID -> directory
	for _, node := range foreign.Nodes {
		WaitData(t, node, "stranger.zone.test.", dns.TypeA, "198.51.100.66")
	}

	for _, node := range foreign.Nodes {
		_, err := node.Stop()
		require.NoError(t, err)
		foreignDirs[node.ID] = filepath.Join(t.TempDir(), "other")
		require.NoError(t, copyDataDir(foreignDirs[node.ID], node.DataDir))
	}

	for _, node := range foreign.Nodes {
		require.NoError(t, node.Start()) // the cleanup compares the stores of running nodes
	}

	for shard := range *damageClusters {
		t.Run(fmt.Sprintf("cluster=%d", shard), func(t *testing.T) {
			t.Parallel()
			config := map[string]any{"limits": map[string]any{"trailing_entries": 40, "snapshot_entries": 40, "verify_every": "2s"}}
			if shard == *damageClusters-1 {
				config["log_store"] = "bolt"
			}

			f := &damageFixture{
				t:           t,
				foreignDirs: foreignDirs,
				rand:        rand.New(rand.NewPCG(*damageSeed, uint64(shard))),
				c:           StartCluster(t, 3, config),
			}

			f.earlierDirs = map[string]string{}
			f.quarantined = map[string]int{}
			for round := shard; round < *damageRounds; round += *damageClusters {
				if !f.round(round) {
					break
				}
			}

			t.Logf("%d rounds, slowest recovery %v; quarantined: %v", f.done, f.slowest.Round(time.Millisecond), f.quarantined)
		})
	}
}

// damageFixture is a cluster whose data directories are damaged one at a time.
type damageFixture struct {
	t           *testing.T
	c           *eidertest.Cluster
	rand        *rand.Rand
	foreignDirs map[string]string // data directories of another cluster, by node ID
	earlierDirs map[string]string // copies of this cluster's data directories from earlier rounds
	counter     int               // value of the counter record
	done        int
	slowest     time.Duration
	quarantined map[string]int
}

func (f *damageFixture) round(n int) bool {
	t := f.t
	victim := f.c.Nodes[f.rand.IntN(3)]
	for range 1 + f.rand.IntN(60) {
		f.counter++
		if !f.change(f.c.Nodes[f.rand.IntN(3)],
			fmt.Sprintf("BEGIN|REMOVE: count.zone.test TXT|ADD: count.zone.test TXT %d|COMMIT", f.counter)) {
			return false
		}
	}

	description := ""
	kind := f.rand.IntN(8)
	switch kind {
	case 0:
		description = f.deleteWhileRunning(victim)
	case 1:
		RequireSameStores(t, f.c) // a reverted node could elect one that lags, which loses changes
	}

	if f.rand.IntN(4) == 0 {
		victim.Kill()
	} else if _, err := victim.Stop(); err != nil {
		t.Errorf("round %d: stop: %v", n, err)
	}
	snapshot := filepath.Join(t.TempDir(), fmt.Sprint(n))
	require.NoError(t, copyDataDir(snapshot, victim.DataDir))

	switch earlier := f.earlierDirs[victim.ID]; {
	case kind == 0:
	case kind == 1 && earlier != "":
		require.NoError(t, os.RemoveAll(victim.DataDir))
		require.NoError(t, copyDataDir(victim.DataDir, earlier))
		description = "reverted to an earlier round"

	default:
		description = f.damage(victim)
	}

	f.earlierDirs[victim.ID] = snapshot

	stop := make(chan struct{})
	var watching sync.WaitGroup
	var wrong string
	watching.Go(func() { wrong = f.watch(victim, stop) })
	start := time.Now()
	require.NoError(t, victim.Start())
	recoveryErr := f.waitRecovered(n, victim)
	close(stop)
	watching.Wait()
	took := time.Since(start)
	f.slowest = max(f.slowest, took)
	f.done++

	switch log := victim.Log(); {
	case !victim.Running():
		t.Errorf("round %d (%s): the process exited:\n%s", n, description, Tail(log, 2000))
	case recoveryErr != nil:
		t.Errorf("round %d (%s): %v:\n%s", n, description, recoveryErr, Tail(log, 3000))
	case wrong != "":
		t.Errorf("round %d (%s): %s", n, description, wrong)
	case strings.Contains(log, "goroutine "):
		t.Errorf("round %d (%s): the log has a stack trace:\n%s", n, description, Tail(log, 2000))

	default:
		var st struct {
			Quarantined []struct{ File string } `json:"set_aside"`
		}
		assert.NoError(t, victim.Get("/v1/status", &st), "round %d", n)
		for _, a := range st.Quarantined {
			f.quarantined[a.File]++
		}
		return !t.Failed()
	}

	return false
}

// change sends lines, separated by "|", to a node until it accepts them.
func (f *damageFixture) change(node *eidertest.Node, lines string) bool {
	err := eidertest.Until("a change is accepted", func() bool {
		responses, err := node.Lines(strings.Split(lines, "|")...)
		last := ""
		if len(responses) > 0 {
			last = responses[len(responses)-1]
		}
		return err == nil && (strings.HasPrefix(last, "OK") || strings.HasPrefix(last, "UNCHANGED"))
	})
	return assert.NoError(f.t, err, "node %s: %s", node.ID, lines)
}

// deleteWhileRunning deletes one to three files of a running node and describes them. Half of the
// time, it waits until the node has written them again.
func (f *damageFixture) deleteWhileRunning(node *eidertest.Node) string {
	names := damageCandidates(node.DataDir)
	f.rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:1+f.rand.IntN(3)]
	for _, name := range names {
		require.NoError(f.t, os.RemoveAll(filepath.Join(node.DataDir, name)))
	}
	description := fmt.Sprintf("%v deleted while it ran", names)
	if f.rand.IntN(2) == 0 {
		return description
	}
	testenv.Until(f.t, description+": the files exist again", func() bool {
		return !slices.ContainsFunc(dataDirFiles, func(name string) bool {
			_, err := os.Stat(filepath.Join(node.DataDir, name))
			return err != nil
		})
	})
	return description + ", and written again"
}

// damage applies one to three kinds of damage to a node's files and describes them.
func (f *damageFixture) damage(node *eidertest.Node) string {
	var actions []string
	foreign := map[string]string{} // file -> origin
	for range 1 + f.rand.IntN(3) {
		names := damageCandidates(node.DataDir)
		name := names[f.rand.IntN(len(names))]
		path := filepath.Join(node.DataDir, name)
		data, err := os.ReadFile(path)
		if err != nil || len(data) == 0 {
			continue // removed or emptied by an earlier step
		}
		info, err := os.Stat(path)
		require.NoError(f.t, err)
		description := ""

		switch kind := f.rand.IntN(9); kind {
		case 0:
			offset := f.rand.IntN(len(data))
			require.NoError(f.t, os.Truncate(path, int64(offset)))
			description = fmt.Sprintf("truncated at %d", offset)

		case 1, 2:
			for range 1 + f.rand.IntN(8) {
				offset := f.rand.IntN(len(data))
				bit := f.rand.IntN(8)
				if kind == 2 { // near the start of a page, where the headers are
					offset = offset / 4096 * 4096
					offset = min(offset+f.rand.IntN(64), len(data)-1)
				}
				data[offset] ^= 1 << bit
				description += fmt.Sprintf(" bit %d of %d", bit, offset)
			}
			require.NoError(f.t, os.WriteFile(path, data, 0o600))

		case 3:
			offset := f.rand.IntN(len(data)) / 512 * 512
			clear(data[offset:min(offset+512<<f.rand.IntN(5), len(data))])
			require.NoError(f.t, os.WriteFile(path, data, 0o600))
			description = fmt.Sprintf("zeros at %d", offset)

		case 4:
			require.NoError(f.t, os.Remove(path))
			description = "removed"
			if dir := filepath.Dir(path); dir != node.DataDir && f.rand.IntN(2) == 0 {
				require.NoError(f.t, os.RemoveAll(dir))
				description = "removed with its directory"
			}

		case 5:
			for i := range data {
				data[i] = byte(f.rand.Uint32())
			}
			require.NoError(f.t, os.WriteFile(path, data, 0o600))
			description = "noise"

		default:
			from, origin := f.source(node, kind)
			if from == "" || (name == "identity.json" && foreign["raft.db"] == origin) ||
				(name == "raft.db" && foreign["identity.json"] == origin) {
				continue // both files together would make it the directory of another node
			}
			other, err := os.ReadFile(filepath.Join(from, name))
			if err != nil {
				continue
			}
			require.NoError(f.t, os.WriteFile(path, other, 0o600))
			foreign[name], description = origin, "replaced with the file from "+origin
		}

		// Like rot. A start after a clean stop does not verify such a file in advance.
		if f.rand.IntN(2) == 0 && os.Chtimes(path, time.Time{}, info.ModTime()) == nil {
			description += ", with the same modification time"
		}
		actions = append(actions, name+": "+description)
	}

	return strings.Join(actions, "; ")
}

// source picks a directory to copy a file from: an earlier copy of this node, another node or
// another cluster.
func (f *damageFixture) source(node *eidertest.Node, kind int) (dir, origin string) {
	switch kind {
	case 6:
		return f.earlierDirs[node.ID], "an earlier round"
	case 7:
		id := strconv.Itoa(f.rand.IntN(3))
		if id == node.ID {
			return "", ""
		}
		return f.earlierDirs[id], "node " + id
	}
	return f.foreignDirs[node.ID], "another cluster"
}

// watch queries a node until stop is closed and describes the first wrong answer.
func (f *damageFixture) watch(node *eidertest.Node, stop chan struct{}) (wrong string) {
	for {
		select {
		case <-stop:
			return wrong
		case <-time.After(time.Millisecond):
		}
		for _, name := range []string{"www.zone.test.", "stranger.zone.test.", "count.zone.test."} {
			qtype := dns.TypeA
			if name == "count.zone.test." {
				qtype = dns.TypeTXT
			}
			r, err := node.Ask("udp", name, qtype)
			if err != nil || r.Rcode == dns.RcodeRefused || r.Rcode == dns.RcodeServerFailure {
				continue
			}
			if bad := f.checkResponse(name, r); bad != "" && wrong == "" {
				wrong = bad
			}
		}
	}
}

func (f *damageFixture) checkResponse(name string, r *dns.Msg) string {
	text := ""
	if len(r.Answer) == 1 {
		text = strings.Trim(strings.TrimPrefix(r.Answer[0].String(), r.Answer[0].Header().String()), `"`)
	}

	switch count, err := strconv.Atoi(text); {
	case name == "www.zone.test." && text != "192.0.2.80",
		name == "stranger.zone.test." && r.Rcode != dns.RcodeNameError,
		name == "count.zone.test." && text == "" && r.Rcode != dns.RcodeNameError, // the record did not exist at first
		name == "count.zone.test." && text != "" && (err != nil || count < 1 || count > f.counter):
		return fmt.Sprintf("wrong answer: %v", r)
	}
	return ""
}

// waitRecovered waits until the node has caught up, accepts changes and is a voter. Its Raft
// configuration may be outdated, so its voter status is only trusted once it serves a change made
// after it was admitted.
func (f *damageFixture) waitRecovered(n int, node *eidertest.Node) error {
	err := eidertest.Until("the node runs Raft", func() bool {
		var st struct {
			Role string `json:"role"`
		}
		return !node.Running() || (node.Get("/v1/status", &st) == nil && (st.Role == "follower" || st.Role == "leader"))
	})

	if err != nil || !node.Running() {
		return err
	}

	// A reverted node runs Raft before it is admitted, so only the second change is certain to follow.
	writer := f.c.Nodes[f.rand.IntN(3)]
	if err := f.waitVoterWith(node, writer, fmt.Sprintf("192.0.2.%d", 1+n%250)); err != nil || !node.Running() {
		return err
	}
	return f.waitVoterWith(node, writer, fmt.Sprintf("203.0.113.%d", 1+n%250))
}

// waitVoterWith sets an address at writer, and waits until node serves it and is a voter.
func (f *damageFixture) waitVoterWith(node, writer *eidertest.Node, mark string) error {
	if !f.change(writer, "BEGIN|REMOVE: mark.zone.test A|ADD: mark.zone.test A "+mark+"|COMMIT") {
		return errors.New("no change was accepted")
	}
	return eidertest.Until("the node has recovered", func() bool {
		var st struct {
			Voter bool   `json:"voter"`
			Role  string `json:"role"`
		}
		if !node.Running() {
			return true
		}
		if node.Get("/v1/status", &st) != nil || (st.Role != "follower" && st.Role != "leader") {
			return false
		}
		upToDate := slices.Equal(node.Data("mark.zone.test.", dns.TypeA), []string{mark}) &&
			slices.Equal(node.Data("count.zone.test.", dns.TypeTXT), []string{fmt.Sprintf("%q", fmt.Sprint(f.counter))})
		return upToDate && node.Get("/v1/status", &st) == nil && st.Voter
	})
}

func copyDataDir(to, from string) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, name := range damageCandidates(from) {
		b, err := os.ReadFile(filepath.Join(from, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = os.MkdirAll(filepath.Dir(filepath.Join(to, name)), 0o700)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(to, name), bytes.Clone(b), 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

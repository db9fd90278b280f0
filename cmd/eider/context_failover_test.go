//go:build unix

package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// tourStep is a command line that uses a context. % stands for a word that differs in each tour.
type tourStep struct {
	line    string
	refusal string // the expected error, for a command that would need further servers or a browser
	lost    string // the expected error if the response to its change is lost; empty: it succeeds
}

const (
	appliedWithoutResponse = "the change was applied"
	outcomeUnknown         = "outcome unknown"
)

// commandTour runs each command that needs only a quorum. Unless specialSteps has a command, its step
// follows from its declaration.
func commandTour() []tourStep {
	steps := []tourStep{
		{line: "eider zone create %.example"}, // the first change has to wait for an election
		{line: "eider record add www.%.example A 192.0.2.1"},
	}

	commands := allCommands()
	for _, name := range slices.Sorted(maps.Keys(commands)) {
		if args, ok := sampleArguments(commands[name], "%.example"); ok && needsDerivedStep(name, commands[name]) {
			steps = append(steps, tourStep{line: "eider " + name + " " + args})
		}
	}
	return append(steps, specialSteps...)
}

func needsDerivedStep(name string, cmd *cli.Command) bool {
	isSpecial := slices.ContainsFunc(specialSteps, func(s tourStep) bool { return strings.Contains(s.line+" ", "eider "+name+" ") })
	return cmdline.HasFlag(cmd.Flags, option.Context) && !isSpecial && !slices.Contains(outsideTour, name)
}

// specialSteps need certain arguments or earlier steps, or expect an error.
var specialSteps = []tourStep{
	{line: "eider zone create %.test"},
	{line: "eider zone mname %.test update.example.net"},
	{line: "eider record add www.%.test A 192.0.2.1"},
	{line: "eider record add dry.%.test A 192.0.2.1 --dry-run"},
	{line: "eider record set www.%.test A 192.0.2.2 192.0.2.3"},
	{line: "eider record ttl www.%.test A 60"},
	{line: "eider record comment www.%.test A hello"},
	{line: "eider record remove www.%.test A 192.0.2.3"},
	{line: "eider record replace 192.0.2.2 192.0.2.4 --zone %.test --yes"},
	{line: "eider record list www.%.test --consistency linearizable"},
	{line: "eider record explain www.%.test --from 192.0.2.1"},
	{line: "eider owner set git www.%.test", lost: appliedWithoutResponse},
	{line: "eider owner release --force www.%.test A", lost: appliedWithoutResponse},
	{line: "eider record add trial.%.test A 192.0.2.1 --confirm 10m"},
	{line: "eider confirm"},
	{line: "eider console <<END\nADD: line.%.test A 192.0.2.1\nEND", lost: "check the result"},
	{line: "eider changes --zone %.test | sed -n '1s/.*change=\\([0-9]*\\).*/\\1/p' > change"},
	{line: "eider undo $(cat change)", lost: appliedWithoutResponse},
	{line: "eider zone mname %.test update.%.test=192.0.2.1"},
	{line: "eider zone dump %.test > %.test.zone && awk '$4 == \"SOA\" {print $7}' %.test.zone > serial"},
	{line: "eider zone load %.test.zone"},
	{line: "echo 'a.%.test. 60 A 192.0.2.1' >> %.test.zone; eider zone replace %.test %.test.zone"},
	{line: "echo 'b.%.test. 60 A 192.0.2.1' >> %.test.zone; eider zone sync --yes %.test.zone"},
	{line: "VISUAL=true EDITOR=true eider zone edit %.test"},
	{line: "eider zone diff %.test $(cat serial)"},
	{line: "eider zone rollback %.test $(cat serial)", lost: appliedWithoutResponse},
	{line: "eider zone propagation %.test"},
	{line: "eider zone set %.test parent=127.0.0.1@1"},
	{line: "eider zone delegation %.test || test $? = 3"},
	{line: "eider zone set %.test parent="},
	{line: "eider zone refresh %.test", refusal: "secondary"},
	{line: "eider zone delete %.test"},
	{line: "eider zone undelete %.test"},
	{line: "eider record set pool.%.test POOL 192.0.2.1 192.0.2.2"},
	{line: "eider check drain 192.0.2.1"},
	{line: "eider check list"},
	{line: "eider check"},
	{line: "eider check undrain 192.0.2.1"},
	{line: "eider zone set %.test dnssec=on"},
	{line: "eider dnssec status %.test"},
	{line: "until eider dnssec check %.test; do :; done"}, // the leader signs in the background
	{line: "eider dnssec ds %.test"},
	{line: "eider dnssec export %.test keys-%"},
	{line: "eider dnssec import %.test keys-%/*.private", refusal: "already signs"},
	{line: "eider dnssec ds-seen %.test none", lost: appliedWithoutResponse},
	{line: "eider dnssec roll %.test", lost: appliedWithoutResponse},
	{line: "eider view set % 10.0.0.0/8"},
	{line: "eider view remove %"},
	{line: "eider view geoip", refusal: "no GeoIP database"},
	{line: "echo 'www A 192.0.2.1' > template; eider template set % template"},
	{line: "eider template remove %"},
	{line: "eider https enable --cluster-ca --serve none"},
	{line: "eider https status"},
	{line: "eider https disable"},
	{line: "eider config set limits.transfers=9"},
	{line: "eider config show --origin"},
	{line: "eider config unset limits.transfers"},
	{line: "eider key add %"},
	{line: "eider key export %"},
	{line: "eider acl add --zone %.test --key % --allow update", lost: appliedWithoutResponse},
	{line: "eider acl list | awk '/%.test/ {print $1}' > rule"},
	{line: "eider acl remove $(cat rule)"},
	{line: "eider key rotate %"},
	{line: "eider key remove %"},
	{line: `echo '{"owner": "%", "zones": {"%.test": {"journal": "count:9"}}, "keys": {"%": {"secret_env": "KEY"}}}' > declared.json`},
	{line: "KEY=$(echo % | base64) eider sync --yes declared.json"},
	{line: "eider connect certbot www.%.test", lost: appliedWithoutResponse},
	{line: "eider connect lego www.%.test --credential lego-%", lost: appliedWithoutResponse},
	{line: "eider disconnect lego-%"},
	{line: "echo BQIAAAAqAAIAAVQAA0ROUwABbgAAAAEAAAABAQARABAwMTIzNDU2Nzg5YWJjZGVm | base64 -d > keytab"},
	{line: "eider keytab import keytab", lost: appliedWithoutResponse},
	{line: "eider keytab remove DNS/n@T"},
	{line: "eider token add %", lost: appliedWithoutResponse},
	{line: "eider token rotate %", lost: appliedWithoutResponse},
	{line: "eider token remove %"},
	{line: "eider user add %", lost: appliedWithoutResponse},
	{line: "eider user set-role % read"},
	{line: "eider user reset %", lost: appliedWithoutResponse},
	{line: "eider user remove-2fa % 2>&1 | grep -E '^OK|has no second factor'"},
	{line: "eider user remove %"},
	{line: "eider web"},
	{line: "eider session end 0123", refusal: "no such session"},
	{line: "eider certificate revoke %"},
	{line: "eider backup %.backup"},
	{line: "eider restore --zone %.test %.backup"},
	{line: "echo 'zone \"%.test\" { type primary; file \"%.test.zone\"; };' > named.conf"},
	{line: "eider import named.conf --dry-run --no-compare"},
	{line: "eider api /eider/v1/zones"},
	{line: "eider tail --for 100ms"},
	{line: "eider config reload", refusal: "select the node with -n"},
	{line: "eider cluster health || test $? -le 2"},
	{line: "eider cluster wait --leader"},
	{line: "eider cluster upgrade"},
	{line: "eider cluster cleanup off", lost: outcomeUnknown},
	{line: "eider cluster invite --list"},
	{line: "eider cluster admit % --non-voter", lost: outcomeUnknown},
	{line: "eider cluster remove %", lost: outcomeUnknown},
	{line: "eider cluster transfer-leader", lost: outcomeUnknown},
	{line: "eider zone delete --force %.test"},
}

// outsideTour lists the commands with --context that need more than a quorum, or no node.
var outsideTour = []string{
	"zone promote",                                                          // needs the old server
	"cluster leave", "cluster demote", "cluster promote", "cluster replace", // they change the voters
	"key switch-secret", "key retire-secret", // they need a new secret on all nodes
	"alert add", "alert test", "alert resume", "alert remove", // they need a receiver
	"key accept-stolen", // it needs a theft
	"key adopt-secret",  // it needs all nodes
	"key export-secret", // it needs the Unix socket
	"cluster recover",   // it needs the loss of the quorum
	"compare",           // it queries two nameservers
}

func TestTourContainsAllCommandsWithContext(t *testing.T) {
	for name, cmd := range allCommands() {
		if _, ok := sampleArguments(cmd, "%.example"); !ok {
			assert.False(t, needsDerivedStep(name, cmd),
				"eider %s: add its arguments to specialSteps, or a value for its placeholder to sampleArguments", name)
		}
	}
}

// runStep runs a step of a tour, and returns its duration. It must fail with wantError, or succeed if
// that is empty.
func (r *remoteCluster) runStep(step tourStep, word, wantError string) time.Duration {
	r.t.Helper()
	line := strings.ReplaceAll(step.line, "%", word)
	start := time.Now()
	out, err := r.try(line)
	assert.Equal(r.t, wantError != "", err != nil, line)
	assert.Contains(r.t, out, wantError, line)
	return time.Since(start)
}

// failure is the failure of one node, as seen by a context.
type failure struct {
	signal          syscall.Signal
	leader, isFirst bool // the node is the leader; it has the first address
}

// failNode makes a node fail, and returns the function that repairs it.
func (r *remoteCluster) failNode(f failure) (repair func()) {
	victim := r.leader()
	if !f.leader {
		victim = (victim + 1) % len(r.Nodes)
	}
	order := slices.Concat(r.addresses[victim:], r.addresses[:victim])
	if !f.isFirst {
		order[0], order[1] = order[1], order[0]
	}
	r.addContext("all", "alice", order...)
	node := r.Nodes[victim]
	node.Signal(f.signal)
	return func() {
		if f.signal == syscall.SIGKILL {
			node.Wait(eidertest.Patience)
			require.NoError(r.t, node.Start())
		}
		node.Signal(syscall.SIGCONT)
		r.waitForAll()
	}
}

// Each command works although the leader, which has the first address of the context, was killed.
func TestLongCommandsWithKilledLeader(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	r := startRemoteCluster(t)
	r.failNode(failure{signal: syscall.SIGKILL, leader: true, isFirst: true})
	for _, step := range commandTour() {
		r.runStep(step, "tour", step.refusal)
	}
}

// With any one node killed or paused, each command works within five seconds.
func TestMeasureCommandsWithOneFailedNode(t *testing.T) {
	eidertest.Measurement(t)
	var failures []failure
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		for i := range 4 {
			failures = append(failures, failure{signal: signal, leader: i < 2, isFirst: i%2 == 0})
		}
	}
	r := startRemoteCluster(t)
	for i, f := range failures {
		repair := r.failNode(f)
		slowest := time.Duration(0)
		slowestLine := ""
		for _, step := range commandTour() {
			took := r.runStep(step, fmt.Sprintf("tour%d", i), step.refusal)
			assert.LessOrEqual(t, took, 5*time.Second, "%+v: %s took %v", f, step.line, took)
			if took > slowest {
				slowest = took
				slowestLine = step.line
			}
		}
		t.Logf("%+v: the slowest of %d commands took %v: %s", f, len(commandTour()), slowest.Round(time.Millisecond), slowestLine)
		repair()
	}
}

func TestCommandsSkipAPausedLeader(t *testing.T) {
	t.Parallel()
	r := startRemoteCluster(t)
	r.run("eider zone create example.test")
	leader := r.Nodes[r.leader()]
	r.failNode(failure{signal: syscall.SIGSTOP, leader: true, isFirst: true})
	r.run("eider zone set example.test serial=unixtime")
	for _, node := range r.Nodes {
		line := "eider api /v1/status -n " + node.ID
		if node == leader {
			r.fails(line, "node "+node.ID+" does not respond")
		} else {
			assert.Regexp(t, `^\{"id":"`+node.ID+`"`, r.run(line), line)
		}
	}
}

// Each change succeeds, and raises the serial once. A second application would show as UNCHANGED or
// NOT-FOUND.
func TestLongChangesDuringKillsApplyOnce(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const changes, clients = 400, 4
	r := startRemoteCluster(t)
	r.run("eider zone create example.test serial=increment")

	serial := func() (n int) {
		_, err := fmt.Sscan(r.run(`eider zone dump example.test --consistency linearizable | awk '$4 == "SOA" {print $7}'`), &n)
		require.NoError(t, err)
		return n
	}

	first := serial()
	var started, repeated atomic.Int64
	var running sync.WaitGroup

	for range clients {
		running.Go(func() {
			for i := started.Add(2); i <= changes; i = started.Add(2) {
				for _, verb := range []string{"add", "remove"} {
					line := fmt.Sprintf("eider record %s h%d.example.test A 192.0.2.1", verb, i)
					start := time.Now()
					out, err := r.try(line + " --context all")
					assert.NoError(t, err, line)
					assert.Regexp(t, "^OK ", out, line)
					if time.Since(start) > 500*time.Millisecond {
						repeated.Add(1)
					}
				}
			}
		})
	}

	kills := 0
	for ; started.Load() < changes; kills++ {
		next := started.Load() + 20
		testenv.Until(t, "further changes are made", func() bool { return started.Load() >= min(next, changes) })
		victim := r.Nodes[[]int{0, r.leader(), rand.N(len(r.Nodes))}[kills%3]] // node 0 has the first address
		victim.Kill()
		require.NoError(t, victim.Start())
		r.waitForAll()
	}

	running.Wait()
	assert.Equal(t, changes, serial()-first)
	assert.NotContains(t, r.run("eider zone dump example.test --consistency linearizable"), "192.0.2.1", "removed records have returned")

	t.Logf("%d changes, %d kills, %d changes took more than 500 ms", changes, kills, repeated.Load())
}

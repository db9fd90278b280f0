package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// faultKind describes a type of fault. A network fault may overlap with one other, non-network
// fault. An exclusive fault overlaps with none, and starts and ends with a healthy cluster.
type faultKind struct {
	name                 string
	network              bool
	exclusive            bool
	lasting              bool // exclusive, and lasts until the oracle has judged it
	disk                 bool // needs mounted images (mountDisks)
	instrumented         bool // needs an instrumented node
	minLength, maxLength time.Duration
	run                  func(f *injection)
}

var faultKinds = []faultKind{
	{name: "kill-one", minLength: 200 * time.Millisecond, maxLength: 3 * time.Second, run: func(f *injection) { f.kill(f.randomNode()) }},
	{name: "kill-leader", minLength: 200 * time.Millisecond, maxLength: 3 * time.Second, run: func(f *injection) { f.kill(f.leader()) }},
	{name: "kill-all", minLength: 100 * time.Millisecond, maxLength: time.Second, run: func(f *injection) { f.kill(f.s.nodes...) }},
	{name: "pause-leader", minLength: 200 * time.Millisecond, maxLength: 5 * time.Second, run: func(f *injection) { f.pause(f.leader()) }},
	{name: "pause-one", minLength: 200 * time.Millisecond, maxLength: 5 * time.Second, run: func(f *injection) { f.pause(f.randomNode()) }},
	{
		name:      "pause-most",
		minLength: 200 * time.Millisecond,
		maxLength: 3 * time.Second,
		run:       func(f *injection) { f.pause(f.randomNodes(len(f.s.nodes)/2 + 1)...) },
	},
	{name: "restart", minLength: 0, maxLength: time.Second, run: restart},
	{name: "churn", minLength: 3 * time.Second, maxLength: 6 * time.Second, run: churn},
	{name: "transfers", minLength: 5 * time.Second, maxLength: 9 * time.Second, run: transfers},
	{name: "voters", minLength: 3 * time.Second, maxLength: 6 * time.Second, run: changeVoters},

	{
		name:      "part-one",
		network:   true,
		minLength: time.Second,
		maxLength: 6 * time.Second,
		run:       func(f *injection) { f.partition(f.randomNode()) },
	},
	{
		name:      "part-leader",
		network:   true,
		minLength: time.Second,
		maxLength: 6 * time.Second,
		run:       func(f *injection) { f.partition(f.leader()) },
	},
	{
		name:      "part-halves",
		network:   true,
		minLength: time.Second,
		maxLength: 6 * time.Second,
		run:       func(f *injection) { f.partition(f.randomNodes(len(f.s.nodes) / 2)...) },
	},
	{
		name:      "part-all",
		network:   true,
		minLength: time.Second,
		maxLength: 4 * time.Second,
		run:       func(f *injection) { f.blockLinks("every link", func(_, _ int) bool { return true }) },
	},
	{name: "mute-leader", network: true, minLength: time.Second, maxLength: 6 * time.Second, run: func(f *injection) {
		l := f.leader().index
		f.blockLinks(fmt.Sprintf("from leader %d", l), func(from, _ int) bool { return from == l })
	}},
	{name: "deaf-leader", network: true, minLength: time.Second, maxLength: 6 * time.Second, run: func(f *injection) {
		l := f.leader().index
		f.blockLinks(fmt.Sprintf("to leader %d", l), func(_, to int) bool { return to == l })
	}},
	{name: "bridge", network: true, minLength: time.Second, maxLength: 6 * time.Second, run: bridge},
	{name: "flap", network: true, minLength: 2 * time.Second, maxLength: 6 * time.Second, run: flap},
	{name: "slow-links", network: true, minLength: 2 * time.Second, maxLength: 6 * time.Second, run: slowLinks},
	{name: "resets", network: true, minLength: time.Second, maxLength: 4 * time.Second, run: resets},

	{
		name:      "full-one",
		disk:      true,
		minLength: 2 * time.Second,
		maxLength: 5 * time.Second,
		run:       func(f *injection) { f.fillDisks(f.randomNode()) },
	},
	{
		name:      "full-leader",
		disk:      true,
		minLength: 2 * time.Second,
		maxLength: 5 * time.Second,
		run:       func(f *injection) { f.fillDisks(f.leader()) },
	},
	{
		name:      "full-all",
		disk:      true,
		minLength: 2 * time.Second,
		maxLength: 5 * time.Second,
		run:       func(f *injection) { f.fillDisks(f.s.nodes...) },
	},

	{name: "wipe", exclusive: true, run: wipe},
	{name: "damage-store", exclusive: true, run: func(f *injection) { damage(f, "store.db") }},
	{name: "damage-log", exclusive: true, run: damageLog},
	{name: "damage-hint", exclusive: true, run: func(f *injection) { damage(f, "commit-hint") }},
	{name: "damage-identity", exclusive: true, run: func(f *injection) { damage(f, "identity.json") }},
	{name: "rot", exclusive: true, run: rot},
	{name: "delete-files", exclusive: true, run: deleteFiles},
	{name: "revert-one", exclusive: true, minLength: time.Second, maxLength: 4 * time.Second, run: revertOne},
	{name: "remove-member", exclusive: true, minLength: time.Second, maxLength: 3 * time.Second, run: removeMember},
	{name: "power-cut", exclusive: true, disk: true, run: powerCut},
	{name: "power-all", exclusive: true, disk: true, run: powerAll},
	{name: "abort-install", exclusive: true, run: abortInstalls},

	{name: "kill-point", instrumented: true, minLength: 100 * time.Millisecond, maxLength: 2 * time.Second, run: killAtPoint},
	{name: "kill-install", instrumented: true, exclusive: true, run: killDuringInstall},
	{name: "damage-install", instrumented: true, exclusive: true, run: damageInstall},
	{name: "slow-disk", instrumented: true, minLength: 2 * time.Second, maxLength: 5 * time.Second, run: slowDisk},
	{name: "stall-one", instrumented: true, minLength: 2 * time.Second, maxLength: 6 * time.Second, run: stallOne},
	{name: "stall-leader", instrumented: true, exclusive: true, minLength: time.Second, maxLength: 4 * time.Second, run: stallLeader},
	{name: "clock", instrumented: true, minLength: 2 * time.Second, maxLength: 5 * time.Second, run: jumpClocks},

	lasting(faultKind{name: "mtu-follower", run: dropLargeToFollower}),
	lasting(faultKind{name: "mtu-leader", run: dropLargeFromLeader}),
	lasting(faultKind{name: "mtu-forward", run: dropLargeToLeader}),
	lasting(faultKind{name: "closed-leader", run: closeLeader}),
	lasting(faultKind{name: "part-long", run: isolate}),
	lasting(faultKind{name: "blocked-log", run: blockLog}),
	lasting(faultKind{name: "slow-long", instrumented: true, run: slowDiskLong}),
	lasting(faultKind{name: "stall-long", instrumented: true, run: stallLong}),
	lasting(faultKind{name: "clock-step", instrumented: true, run: stepClocks}),
	lasting(faultKind{name: "flip-memory", run: flipMemory}),
	lasting(faultKind{name: "revert-quorum", run: revertQuorum}),
	{name: calm, exclusive: true, lasting: true, minLength: reportTime + 10*time.Second, run: (*injection).hold},
}

// calm is the kind that injects nothing, so that every problem is a false one.
const calm = "calm"

// lasting completes a lasting kind. Some of its faults outlast reportTime, which shows whether their
// problem stays in the list.
func lasting(k faultKind) faultKind {
	k.exclusive = true
	k.lasting = true
	k.minLength = 5 * time.Second
	k.maxLength = reportTime + 20*time.Second
	return k
}

// minLastingRun is the duration from which a run includes the lasting kinds by default.
const minLastingRun = 10 * time.Minute

// fault is an entry of the schedule.
type fault struct {
	number int
	kind   faultKind
	at     time.Duration // offset from the start of the schedule
	length time.Duration
	seed   uint64 // seed of the fault's random choices
}

func (f fault) String() string {
	return fmt.Sprintf("#%d %s at %.1f s for %.1f s", f.number, f.kind.name, f.at.Seconds(), f.length.Seconds())
}

// maxFaultGap is the longest pause between two faults.
const maxFaultGap = 1500 * time.Millisecond

// plan derives the schedule from the seed. Every kind occurs once before any is repeated. Faults
// that wait for a healthy cluster delay the rest of the schedule.
func (s *session) plan() []fault {
	rnd := s.rand(1)
	var deck []faultKind
	var out []fault
	at := time.Second

	for s.once || at < s.duration {
		if len(deck) == 0 {
			if s.once && len(out) > 0 {
				break
			}
			deck = s.enabledKinds()
			rnd.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}

		draw := func(i int, at time.Duration) fault {
			k := deck[i]
			deck = slices.Delete(deck, i, i+1)
			f := fault{number: len(out), kind: k, at: at, length: k.minLength, seed: rnd.Uint64()}
			if k.maxLength > k.minLength && !(s.once && k.lasting) {
				f.length += time.Duration(rnd.Int64N(int64(k.maxLength - k.minLength)))
			}
			return f
		}

		first := draw(0, at)
		out = append(out, first)
		end := at + first.length

		// A second fault may overlap the first, if exactly one of them affects the network.
		second := slices.IndexFunc(deck, func(k faultKind) bool { return !k.exclusive && k.network != first.kind.network })
		if !first.kind.exclusive && second >= 0 && rnd.IntN(3) > 0 {
			f := draw(second, at+time.Duration(rnd.Int64N(int64(first.length)+1)))
			out = append(out, f)
			end = max(end, f.at+f.length)
		}

		at = end + time.Duration(rnd.Int64N(int64(maxFaultGap)))
	}
	return out
}

// enabledKinds returns the kinds of faults that this run can inject.
func (s *session) enabledKinds() []faultKind {
	var out []faultKind
	for _, k := range faultKinds {
		fitsRun := !k.lasting || s.once || s.duration >= minLastingRun
		isSelected := slices.Contains(s.only, k.name) || (len(s.only) == 0 && fitsRun)
		lacksDisks := k.disk && !s.disks.mounted
		lacksBinary := k.instrumented && s.instrumented == ""
		if isSelected && !lacksDisks && !lacksBinary {
			out = append(out, k)
		}
	}
	return out
}

// inject runs the schedule for the duration of the run. A lasting fault may finish later, but not
// after run is done.
func (s *session) inject(run context.Context, schedule []fault) {
	ctx := run
	if !s.once {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(run, s.duration)
		defer cancel()
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	late := time.Duration(0) // delay relative to the schedule
	started := time.Now()
	busyUntil := time.Duration(0)

	for _, f := range schedule {
		if f.kind.exclusive || f.at >= busyUntil { // the preceding faults are scheduled to be over
			wg.Wait()
			late = max(late, time.Since(started)-f.at)
		}
		busyUntil = max(busyUntil, f.at+f.length)

		if !sleep(ctx, time.Until(started.Add(f.at+late))) || ctx.Err() != nil {
			return
		}

		in := &injection{s: s, fault: f, ctx: ctx, rnd: rand.New(rand.NewPCG(f.seed, 0))}
		if f.kind.lasting {
			in.ctx = run
		}
		if f.kind.exclusive {
			if err := s.recover(healTimeout); err != nil {
				s.fail("before %v: %v", f, err)
				return
			}
		}

		s.count("faults")
		s.count("fault " + f.kind.name)
		wg.Go(in.perform)
		if f.kind.exclusive {
			wg.Wait()
		}
	}

	if !s.once {
		<-ctx.Done()
	}
}

// recover restores all links and processes and waits until the cluster is healthy.
func (s *session) recover(d time.Duration) error {
	s.mesh.Heal()
	for _, n := range s.nodes {
		switch n.snapshot().state {
		case down:
			if err := n.start(); err != nil {
				return err
			}
		case paused:
			n.resume()
		}
	}
	return s.waitHealthy(d)
}

// injection is a fault in progress.
type injection struct {
	s *session
	fault
	ctx context.Context
	rnd *rand.Rand
}

func (inj *injection) log(format string, args ...any) {
	inj.s.logf("#%d %s %s", inj.number, inj.kind.name, fmt.Sprintf(format, args...))
}

// perform injects the fault and ends it.
func (inj *injection) perform() {
	inj.log("started")
	if inj.kind.name != calm {
		inj.mayCause(nil, commonProblems...)
	}
	inj.kind.run(inj)
	inj.s.observer.endFault(inj.number)
	inj.log("finished")
	if inj.kind.lasting {
		inj.s.observer.awaitNoProblems(inj.ctx)
	}
}

// mayCause tells the oracle that the fault explains problems of n or, if n is nil, all with these codes.
func (inj *injection) mayCause(n *node, codes ...string) {
	e := excuse{fault: inj.number, codes: codes, ended: never}
	if n != nil {
		e.node = n.ID
	}
	inj.s.observer.excuse(e)
}

// hold waits for the length of the fault.
func (inj *injection) hold() { inj.wait(inj.length) }

func (inj *injection) wait(d time.Duration) { sleep(inj.ctx, d) }

// activeUntil reports whether end is still ahead and the run has not been stopped.
func (inj *injection) activeUntil(end time.Time) bool {
	return time.Now().Before(end) && inj.ctx.Err() == nil
}

// require fails the run unless cond becomes true within healTimeout, and reports whether it did.
func (inj *injection) require(what string, cond func() bool) bool {
	for end := time.Now().Add(healTimeout); inj.activeUntil(end); inj.wait(100 * time.Millisecond) {
		if cond() {
			return true
		}
	}
	if inj.ctx.Err() == nil {
		inj.s.fail("%v: timed out after %v waiting until %s", inj.fault, healTimeout, what)
	}
	return false
}

// check fails the run if err is not nil, and reports whether it is nil.
func (inj *injection) check(err error) bool {
	if err != nil {
		inj.s.fail("%v: %v", inj.fault, err)
	}
	return err == nil
}

func (inj *injection) randomNode() *node { return inj.s.nodes[inj.rnd.IntN(len(inj.s.nodes))] }

// leader returns the current leader, or a random node if there is none.
func (inj *injection) leader() *node {
	other := inj.randomNode()
	if i := inj.s.leader(); i >= 0 {
		return inj.s.nodes[i]
	}
	return other
}

// follower returns a random node that is not the leader, if there is one.
func (inj *injection) follower() *node {
	others := inj.s.except(inj.leader())
	if len(others) == 0 {
		return inj.s.nodes[0]
	}
	return others[inj.rnd.IntN(len(others))]
}

// except returns all other nodes.
func (s *session) except(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(other *node) bool { return other == n })
}

// randomNodes returns count distinct nodes.
func (inj *injection) randomNodes(count int) []*node {
	out := slices.Clone(inj.s.nodes)
	inj.rnd.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out[:count]
}

func nodeIDs(nodes []*node) (out []string) {
	for _, n := range nodes {
		out = append(out, n.ID)
	}
	return out
}

func (inj *injection) start(n *node) { inj.check(n.start()) }

func (inj *injection) kill(nodes ...*node) {
	inj.log("kills %v", nodeIDs(nodes))
	for _, n := range nodes {
		n.kill()
	}
	inj.hold()
	for _, n := range nodes {
		inj.start(n)
	}
}

func (inj *injection) pause(nodes ...*node) {
	inj.log("pauses %v for %v", nodeIDs(nodes), inj.length)
	for _, n := range nodes {
		n.pause()
	}
	inj.hold()
	for _, n := range nodes {
		n.resume()
	}
}

// restart shuts the leader down gracefully and starts it again.
func restart(inj *injection) {
	n := inj.leader()
	inj.log("stops %s", n.ID)
	inj.terminate(n)
	inj.hold()
	inj.start(n)
}

func (inj *injection) terminate(n *node) {
	if err := n.terminate(); err != nil {
		inj.s.fail("node %s did not shut down cleanly: %v\n%s", n.ID, err, tail(n.Log()))
	}
}

// churn forces repeated elections by pausing each new leader.
func churn(inj *injection) {
	for end := time.Now().Add(inj.length); inj.activeUntil(end); {
		n := inj.leader()
		inj.log("pauses %s", n.ID)
		n.pause()
		inj.wait(1200 * time.Millisecond)
		n.resume()
		inj.wait(300 * time.Millisecond)
	}
}

// transfers moves leadership to a random node every transferInterval. A transfer may fail because
// the target is unreachable; the history shows whether writes continue.
func transfers(inj *injection) {
	for end := time.Now().Add(inj.length); inj.activeUntil(end); inj.wait(transferInterval) {
		n := inj.randomNode()
		inj.log("to %s: %v", n.ID, inj.transfer(n))
	}
}

const transferInterval = 2 * time.Second

// transfer requests a leadership transfer to n through a random node.
func (inj *injection) transfer(n *node) error {
	ctx, cancel := context.WithTimeout(inj.ctx, proposeTimeout)
	defer cancel()
	return inj.randomNode().client.TransferLeadership(ctx, n.ID)
}

// partition separates nodes from all others, in both directions.
func (inj *injection) partition(nodes ...*node) {
	in := make([]bool, len(inj.s.nodes))
	for _, n := range nodes {
		in[n.index] = true
	}
	inj.blockLinks(fmt.Sprintf("%v from the others", nodeIDs(nodes)), func(from, to int) bool { return in[from] != in[to] })
}

// blockLinks blocks the matching links for the length of the fault. Half of the time it also resets
// their connections; otherwise these stall.
func (inj *injection) blockLinks(what string, match func(from, to int) bool) {
	cut := inj.rnd.IntN(2) == 0
	inj.log("blocks %s for %v, connections reset: %t", what, inj.length, cut)
	inj.s.mesh.Each(func(from, to int) {
		if match(from, to) {
			inj.s.mesh.Shut(from, to)
			if cut {
				inj.s.mesh.Cut(from, to)
			}
		}
	})
	inj.hold()
	inj.s.mesh.Heal()
}

// bridge splits the cluster into two halves and one node that reaches both.
func bridge(inj *injection) {
	order := inj.randomNodes(len(inj.s.nodes))
	side := make([]int, len(order)) // 0: the bridge
	for i, n := range order[1:] {
		side[n.index] = 1 + i%2
	}
	inj.blockLinks(fmt.Sprintf("all links that bypass %s", order[0].ID), func(from, to int) bool {
		return side[from] != 0 && side[to] != 0 && side[from] != side[to]
	})
}

// flap blocks and unblocks random links.
func flap(inj *injection) {
	inj.log("flaps links")
	for end := time.Now().Add(inj.length); inj.activeUntil(end); {
		inj.s.mesh.Each(func(from, to int) {
			switch inj.rnd.IntN(3) {
			case 0:
				inj.s.mesh.Shut(from, to)
			case 1:
				inj.s.mesh.Open(from, to)
			}
		})
		inj.wait(50*time.Millisecond + time.Duration(inj.rnd.Int64N(int64(350*time.Millisecond))))
	}
	inj.s.mesh.Heal()
}

func slowLinks(inj *injection) {
	inj.log("slows links")
	inj.s.mesh.Each(func(from, to int) {
		inj.s.mesh.Slow(from, to, time.Duration(inj.rnd.Int64N(int64(80*time.Millisecond))))
	})
	inj.hold()
	inj.s.mesh.Heal()
}

// resets repeatedly resets random connections.
func resets(inj *injection) {
	inj.log("resets connections")
	for end := time.Now().Add(inj.length); inj.activeUntil(end); {
		inj.s.mesh.Cut(inj.randomNode().index, inj.randomNode().index)
		inj.wait(time.Duration(inj.rnd.Int64N(int64(100 * time.Millisecond))))
	}
}

func (inj *injection) fillDisks(nodes ...*node) {
	inj.log("fills the disk of %v", nodeIDs(nodes))
	for _, n := range nodes {
		inj.mayCause(n, "disk_full", "disk_error", "replication_stopped")
		inj.check(inj.s.disks.fill(n))
	}
	inj.hold()
	for _, n := range nodes {
		inj.s.disks.free(n)
	}
}

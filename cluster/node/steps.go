package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// orderedSteps returns the table that starts a constructed node from the top, and stops it from the bottom.
//
// A stop is not the mirror image of a start: Raft starts last, but must outlive all sources of
// changes. So what the last step starts has an earlier step that only stops it.
func (n *Node) orderedSteps() []step {
	return []step{
		// A canceled backup may hang on its file system, and must hold up nothing but the store.
		{name: "running backup", stop: withoutError(n.backups.close)},

		// Queries are answered until the end, and the recorders see the last of them. The sockets open
		// first, so that a port in use ends the start before any job runs.
		{name: "query recorders", stop: withoutError(n.recorders.stop)},
		{name: "dnstap", stop: call(n.taps.stop)},
		{name: "DNS sockets", start: n.dns.Listen, stop: n.dns.Shutdown},
		{name: "dnstap", start: call(n.taps.start)},

		// The first answer already depends on the age of the data.
		{name: "first staleness", start: call(n.stale.update)},
		loopStep("staleness", n.stale.run),

		// The last checkpoint has all changes only if Raft applies no more.
		{name: "last checkpoint", stop: n.writeLastCheckpoint, mayOverrun: true},
		{name: "Raft", stop: n.stopRaft},

		// From here on, the parts propose changes or call other nodes, so they stop before Raft. The
		// next leader continues their work.
		componentStep("cookie secrets", n.secrets),
		{name: "comparisons of catalogs", stop: call(n.copies.Close)}, // a background job starts them
		n.directoryStep(), // announces the addresses of the open DNS sockets
		loopStep("background jobs", n.backgroundJobs()...),
		{name: "backup schedule", start: call(n.backups.start), stop: call(n.backups.cancel)},

		// Health checks must not probe the nodes themselves, so these addresses are known first.
		{name: "literal own addresses", start: call(n.ownAddresses.readLiterals)},
		loopStep("own addresses", n.ownAddresses.run),
		componentStep("PTR records", n.reverse),
		componentStep("ALIAS targets", n.aliases),
		componentStep("health checks", n.checks),
		componentStep("signer", n.signer),

		// An incoming transfer may wait for the validator, so it stops first.
		{name: "validator", stop: call(n.validator.Close)},
		componentStep("transfers in", n.transfersIn),
		componentStep("catalogs", n.catalogs),
		componentStep("leases", n.expirer),
		componentStep("NOTIFY", n.notifies),

		// Requests use all of the above. Clients whose requests are cut off try another node.
		{name: "transfers out", stop: call(n.transfers.Close)},
		{name: "Kerberos", stop: call(n.kerberos.Close)},
		{name: "DNS UPDATE", stop: call(n.updates.Close)},
		{name: "admin server", stop: withoutContext(n.admin.Close)},
		{name: "HTTP listeners", stop: withoutContext(n.http.close)},
		{name: "HTTPS", stop: call(n.https.Close)},
		{name: "admin and HTTP sockets", start: n.listenInterfaces},

		// These stop early, since new settings could start a stopped part again, such as the backup schedule.
		loopStep("configuration file", n.configWatch.run),
		{name: "stored settings", stop: call(n.follower.stop)},
		{name: "catching up", stop: call(n.stopCatchingUp)},

		// All sockets for clients are open, so a port in use has ended the start before Raft changes anything.
		{name: "systemd", start: call(n.systemd.start), stop: call(n.systemd.stop)},
		{name: "Raft and answers", start: n.startRaftAndAnswer},
	}
}

// step is a row of orderedSteps. One of its actions may be nil.
type step struct {
	name  string
	start action
	stop  action // is also called after a failed start, even if that has not reached this step

	mayOverrun bool // stop ignores the deadline, so the remaining steps get at least drainTimeout
}

// action starts or stops a part. ctx limits only the action itself.
type action func(ctx context.Context) error

// startSteps starts the steps in order, up to the first error.
func startSteps(ctx context.Context, steps []step) error {
	for _, s := range steps {
		if s.start == nil {
			continue
		}
		if err := s.start(ctx); err != nil {
			return err
		}
	}
	return nil
}

// stopSteps stops all steps in reverse order, and returns all errors.
func stopSteps(ctx context.Context, steps []step) error {
	var errs []error
	for i, s := range slices.Backward(steps) {
		if s.stop != nil {
			errs = append(errs, s.stop(ctx))
		}

		if end, _ := ctx.Deadline(); s.mayOverrun && time.Until(end) < drainTimeout {
			extended, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
			errs = append(errs, stopSteps(extended, steps[:i]))
			cancel()
			break
		}
	}
	return errors.Join(errs...)
}

// component has goroutines of its own. Close also works without Start.
type component interface {
	Start()
	Close()
}

func componentStep(name string, c component) step {
	return step{name: name, start: call(c.Start), stop: call(c.Close)}
}

// loopStep returns a step that runs loops. Its stop cancels all, and then waits for them.
func loopStep(name string, loops ...loop) step {
	stop := func() {}
	return step{
		name:  name,
		start: call(func() { stop = runInBackground(loops...) }),
		stop:  call(func() { stop() }),
	}
}

// directoryStep returns the step that exchanges public addresses with the members. Those of this node
// are known when it has started.
func (n *Node) directoryStep() step {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup

	start := func() {
		if !n.settings.offline {
			running.Go(n.directory.Start(ctx))
		}
	}
	stop := func() {
		cancel()
		running.Wait()
	}
	return step{name: "public addresses", start: call(start), stop: call(stop)}
}

// runInBackground runs each loop in a goroutine. stop ends their context and waits until they have returned.
func runInBackground(loops ...loop) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range loops {
		running.Go(func() { run(ctx) })
	}

	return func() {
		cancel()
		running.Wait()
	}
}

// call, withoutError and withoutContext turn functions with other signatures into actions.
func call(f func()) action {
	return withoutError(func(context.Context) { f() })
}

func withoutError(f func(context.Context)) action {
	return func(ctx context.Context) error {
		f(ctx)
		return nil
	}
}

func withoutContext(f func() error) action {
	return func(context.Context) error { return f() }
}

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// signedKind is the value of -only that selects the signed-zone run.
const signedKind = "dnssec"

// stepTimeout limits the time without progress in a step. Rollover timers take seconds; the rest
// allows for a busy host and killed leaders.
const stepTimeout = 3 * time.Minute

// Signatures are valid for at least minValidity and are renewed halfway. A busy host renews them
// late, so the validity is raised to validityFactor times the startup time of the other servers.
const (
	minValidity    = 2 * time.Minute
	validityFactor = 10
)

// signedRun signs a zone, rolls its keys over and switches between NSEC and NSEC3, step by step. At
// the same time it kills the leader at each rollover transition, isolates nodes, sends updates and
// queries validating resolvers.
type signedRun struct {
	*session
	parent      *parent
	validators  []*validator
	secondaries []*otherservers.Server
	watch       *zoneWatch
	updates     *updater
	killer      *leaderKiller
	validity    time.Duration // signature validity
}

// signedStep is one operator action and the expected state of the zone afterwards.
type signedStep struct {
	args      []string // arguments of `eider dnssec`,
	setting   string   // or a value of the zone setting dnssec,
	noQuorum  bool     // or stop two of three nodes for 40% of the validity
	keys      int      // size of the DNSKEY RRset
	newKeys   int      // number of new keys in it
	algorithm uint8
	denial    uint16 // NSEC or NSEC3
}

// signedSteps form a cycle: the first step can follow the last.
var signedSteps = []signedStep{
	{setting: "on", keys: 1, newKeys: 1, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC},
	{args: []string{"roll"}, keys: 1, newKeys: 1, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC},
	{setting: "on,nsec3", keys: 1, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC3},
	{args: []string{"roll", "--algorithm", "ed25519"}, keys: 1, newKeys: 1, algorithm: dns.ED25519, denial: dns.TypeNSEC3},
	{setting: "on,nsec", keys: 1, algorithm: dns.ED25519, denial: dns.TypeNSEC},
	{setting: "off"},
	{setting: "on,ksk+zsk", keys: 2, newKeys: 2, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC},
	{args: []string{"roll", "--zsk"}, keys: 2, newKeys: 1, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC},
	{args: []string{"roll", "--ksk"}, keys: 2, newKeys: 1, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC},
	{noQuorum: true, keys: 2, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC},
	{setting: "on,nsec3-optout", keys: 2, algorithm: dns.ECDSAP256SHA256, denial: dns.TypeNSEC3},
	{args: []string{"roll", "--algorithm", "ed25519"}, keys: 2, newKeys: 2, algorithm: dns.ED25519, denial: dns.TypeNSEC3},
	{setting: "off"},
}

func (st *signedStep) String() string {
	switch {
	case st.setting != "":
		return "dnssec=" + st.setting
	case st.noQuorum:
		return "no quorum"
	}
	return strings.Join(st.args, " ")
}

// command returns the arguments of eider, without -c.
func (st *signedStep) command(validity time.Duration) []string {
	switch {
	case st.setting == "off":
		return []string{"zone", "set", apex, "dnssec=off,propagation=1s"}
	case st.setting != "":
		return []string{"zone", "set", apex, "dnssec=" + st.setting + ",propagation=1s,validity=" + validity.String()}
	}
	return append(append([]string{"dnssec"}, st.args...), apex)
}

// signingStatus is a zone's entry in `eider dnssec status --json`.
type signingStatus struct {
	State  string `json:"state"`
	Secure bool   `json:"secure"`
	Next   string `json:"next"`
	Waits  string `json:"waits"`
	Until  string `json:"until"`
	Error  string `json:"error"`
	Keys   []struct {
		Tag    uint16 `json:"tag"`
		Shown  bool   `json:"shown"`
		Asked  bool   `json:"asked"`
		Leaves bool   `json:"leaves"`
	} `json:"keys"`
}

func (s *signingStatus) String() string {
	return fmt.Sprintf("%s, secure %t, next %q, waits for %q, %s, keys %+v", s.State, s.Secure, s.Next, s.Waits, s.Error, s.Keys)
}

// tags returns the sorted key tags of the DNSKEY RRset.
func (s *signingStatus) tags() (tags []uint16) {
	for _, k := range s.Keys {
		if k.Shown {
			tags = append(tags, k.Tag)
		}
	}
	slices.Sort(tags)
	return tags
}

// status returns the signing status from the first node that responds. It is zero if the zone is
// unsigned.
func (r *signedRun) status() (s signingStatus, ok bool) {
	for _, n := range r.nodes {
		var list []signingStatus
		if n.snapshot().state == up && n.Get("/v1/dnssec", &list) == nil {
			if len(list) > 0 {
				s = list[0]
			}
			return s, true
		}
	}
	return s, false
}

// runSigned performs the signed-zone run and reports whether it passed.
func (s *session) runSigned(interrupt context.Context) (ok bool) {
	r := &signedRun{session: s}
	defer s.close()
	defer r.stopOthers()
	if err := r.start(); err != nil {
		s.fail("failed to start: %v", err)
		return r.report()
	}

	ctx, cancel := context.WithCancel(interrupt)
	defer cancel()
	s.mu.Lock()
	s.stop = cancel
	s.mu.Unlock()

	var wg sync.WaitGroup
	for _, v := range r.validators {
		wg.Go(func() { v.run(ctx) })
	}
	for _, f := range []func(context.Context){r.parent.run, r.watch.run, r.updates.run, r.killer.run} {
		wg.Go(func() { f(ctx) })
	}

	steps := s.steps
	if steps == 0 {
		steps = len(signedSteps) + 1 // finish with a signed zone
	}
	until := time.Now().Add(s.duration)
	hasMoreTime := func() bool { return s.steps == 0 && time.Now().Before(until) }
	for i := 0; ctx.Err() == nil && (i < steps || hasMoreTime()); i++ {
		r.step(ctx, i, &signedSteps[i%len(signedSteps)])
	}

	r.killer.stop(ctx)
	s.startFinalChecks()
	if err := s.recover(healTimeout); err != nil {
		s.fail("the cluster did not heal: %v", err)
	}
	cancel()
	wg.Wait()

	if interrupt.Err() == nil {
		r.checkFinalState()
	}
	return r.report() && interrupt.Err() == nil
}

// start starts the cluster, the parent, the secondaries and the resolvers.
func (r *signedRun) start() error {
	if err := r.open(); err != nil {
		return err
	}

	start := time.Now()
	var err error
	if r.parent, err = startParent(r); err != nil {
		return err
	}

	file := filepath.Join(r.dir, "child.zone")
	if err := os.WriteFile(file, []byte(childZone+r.parent.secureDS), 0o600); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"zone", "load", "--force", apex + "=" + file},
		{"acl", "add", "--zone", apex, "--prefix", "127.0.0.0/8", "--allow", "transfer", "--allow", "update"},
	} {
		if err := r.eider(args...); err != nil {
			return err
		}
	}

	r.watch = newZoneWatch(r)
	r.updates = &updater{r: r}
	r.killer = &leaderKiller{r: r, skewedNode: -1}
	if err := r.startSecondaries(); err != nil {
		return err
	}
	if err := r.startValidators(); err != nil {
		return err
	}

	r.validity = max(minValidity, validityFactor*time.Since(start)).Round(time.Second)
	return nil
}

// step performs st and waits until it has taken effect on every node and in the parent zone.
func (r *signedRun) step(ctx context.Context, number int, st *signedStep) {
	started := r.now()
	s, _ := r.status()
	before := s.tags()
	r.logf("step %d, %v: from keys %v, load %s", number, st, before, loadAverage())

	defer r.killer.setClock(-1, 0)
	if number%2 == 0 { // alternately ahead and behind
		r.killer.setClock(max(r.leader(), 0), clockSkew*int64(1-number%4))
	}

	if st.noQuorum {
		r.loseQuorum(ctx)
	} else if err := r.eider(st.command(r.validity)...); err != nil {
		r.fail("step %d, %v: %v", number, st, err)
		return
	}
	if number%2 == 1 && !st.noQuorum {
		r.isolateFollower(ctx)
	}

	var now signingStatus
	lastStatus := ""
	for end := time.Now().Add(stepTimeout); ; time.Sleep(200 * time.Millisecond) {
		answered := false
		now, answered = r.status()
		if answered && r.isStepDone(st, before, now) {
			break
		}

		if text := now.String(); answered && text != lastStatus {
			r.logf("  %s until %s", text, now.Until)
			lastStatus = text
			end = time.Now().Add(stepTimeout)
		}
		if ctx.Err() != nil {
			return
		}
		if time.Now().After(end) {
			r.fail("step %d, %v: no progress for %v: %v; DS in the parent: %v; last transfers: %v",
				number, st, stepTimeout, &now, r.parent.tags(), r.watch.describeLatest())
			r.stop() // later steps depend on this one
			return
		}
	}

	r.count("steps")
	r.logf("step %d, %v: done after %.1f s: keys %v", number, st, (r.now() - started).Seconds(), now.tags())
	r.watch.checkNoTransientKeys(st.String(), before, now.tags())
}

// isStepDone reports whether the step is complete and no transition is pending.
func (r *signedRun) isStepDone(st *signedStep, before []uint16, now signingStatus) bool {
	if st.keys == 0 {
		return now.State == "" && r.parent.tags() == nil && r.watch.allMatch(0, 0, 0)
	}

	tags := now.tags()
	newKeys := 0
	var wantDS []uint16
	for _, k := range now.Keys {
		if k.Asked {
			wantDS = append(wantDS, k.Tag)
		}
	}
	slices.Sort(wantDS)

	for _, tag := range tags {
		if !slices.Contains(before, tag) {
			newKeys++
		}
	}

	isSecure := now.State == "signed" && now.Secure
	isSettled := now.Next == "" && now.Waits == ""
	hasExpectedKeys := len(tags) == st.keys && newKeys == st.newKeys
	if !isSecure || !isSettled || !hasExpectedKeys {
		return false
	}
	return slices.Equal(r.parent.tags(), wantDS) && r.watch.allMatch(st.keys, st.algorithm, st.denial)
}

// stopOthers stops the third-party servers.
func (r *signedRun) stopOthers() {
	for _, v := range r.validators {
		v.server.Stop()
	}
	for _, s := range r.secondaries {
		s.Stop()
	}
	if r.parent != nil {
		r.parent.server.Stop()
	}
}

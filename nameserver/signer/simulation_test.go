package signer_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// In the simulation, an operator skips, repeats and hurries the manual steps of DNSSEC, and afterwards
// follows the advice of the status. A resolver queries the zone after each log entry. Three rules hold:
//
//  1. No step of the signer makes the zone or its parent bogus. Only force excuses that, or a false
//     confirmation that no verification has contradicted. An early DS excuses cached unsigned data.
//  2. The zone comes to rest, with the chain and the keys that its status names.
//  3. Following the advice ends every procedure.
//
// The seed determines the actions. Keys, and the order of the signer's jobs within a tick, vary.

var (
	simulations = flag.Uint64("worlds", 12, "number of simulated zones")
	firstSeed   = flag.Uint64("first-world", 0, "seed of the first simulated zone")
)

const (
	carelessActions = 40
	maxAdviceRounds = 60
	maxEntries      = 1500 // a loop takes no virtual time, so it has to be counted
)

type parentKind string

const (
	remoteParent   parentKind = "on other servers"
	signedParent   parentKind = "local and signed"
	unsignedParent parentKind = "local and unsigned"
	foreignParent  parentKind = "local and signed elsewhere" // the registry stands for its signer
	hiddenParent   parentKind = "on other servers, with a local copy that lacks the delegation"
)

// isManaged reports whether the cluster maintains the DS records.
func (k parentKind) isManaged() bool { return k == signedParent || k == unsignedParent }

// simulation is one zone with its parent. The operator acts only while the signer waits for a timer.
type simulation struct {
	*node
	random   *rand.Rand
	parent   parentKind
	registry *registry
	dsTTL    uint32
	isLarge  bool // it is signed in steps

	refusedAlgorithm uint8 // the registrar accepts no DS of it
	backup           *savedZone
	isPolled         bool
	hasConfirmedNone bool // a DS that appears now makes that confirmation false
	history          []string

	entryMu        sync.Mutex // protects the following fields, which the jobs of the signer also use
	resolver       *cachingResolver
	hasRequestedDS bool // since signing has started
	entries        int
	failure        error
}

func TestNoActionMakesZoneBogus(t *testing.T) {
	registry := startRegistry(t)
	for seed := *firstSeed; seed < *firstSeed+*simulations; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newSimulation(t, seed, registry).run() })
		})
	}
}

func newSimulation(t *testing.T, seed uint64, registry *registry) *simulation {
	w := &simulation{random: rand.New(rand.NewPCG(seed, 2)), registry: registry, resolver: newCachingResolver()}
	w.parent = pick(w, remoteParent, remoteParent, remoteParent, signedParent, unsignedParent, foreignParent, hiddenParent)
	w.dsTTL = pick[uint32](w, 1, 20, 60)
	registry.publish(nil, w.dsTTL)
	registry.isDown.Store(false)
	if !w.parent.isManaged() {
		w.refusedAlgorithm = pick[uint8](w, 0, 0, dnssec.ED25519)
	}

	extraHosts := pick(w, 0, 0, 0, 14)
	w.isLarge = extraHosts > 0
	if w.isLarge {
		signer.Thresholds{WalkedNames: 5, ValidatedNames: 5, Signatures: 32}.Apply(t)
	}

	w.node = openAt(t, pick(w, record.Level12, record.LatestLevel(), record.LatestLevel()), true, 1, func(*signer.Options) {})
	w.logf("level %d, %d further hosts, parent %s, TTL of the DS %d", w.level, extraHosts, w.parent, w.dsTTL)
	t.Cleanup(func() {
		w.signer.Close()
		if t.Failed() {
			t.Logf("%s\n%s", strings.Join(w.history, "\n"), w.setting(record.ZoneSigning))
		}
	})

	w.do(officeView, hostWithTTL("www", 5))
	for i := range extraHosts {
		w.do(hostWithTTL(fmt.Sprint("h", i), 1))
	}
	w.createParent()

	w.options.Propose = w.proposeAndResolve
	w.changeLeader(0)
	return w
}

func (w *simulation) createParent() {
	if w.parent == remoteParent {
		return
	}

	w.addParentZone(w.dsTTL)
	switch w.parent {
	case hiddenParent:
		w.do(record.RemoveRRsetOp(parentApex, apex, record.TypeNS))
	case signedParent:
		w.signParentZone()
	case foreignParent:
		w.signElsewhere(parentApex, 1, generateKeys(w.t))
	}
}

func (w *simulation) run() {
	parentSerial := w.serialOf(parentApex)
	pick(w, w.enable, w.enable, w.takeOver)()

	for range carelessActions {
		w.wait(pick[time.Duration](w, 0, 1, 1, 3, 8, 20) * time.Second)
		w.actAtRandom()
	}

	if w.level < record.FailedPollLevel { // the status cannot show that polls fail
		w.registry.isDown.Store(false)
	}

	// The first poll of a leader corrects a false confirmation, and with it the advice.
	w.changeLeader(time.Second)
	w.wait(time.Second)
	for round := 0; !w.followAdvice(); round++ {
		require.Less(w.t, round, maxAdviceRounds, "the advice does not end the procedure")
		w.wait(2 * time.Second)
	}

	w.assertAtRest()
	w.assertAsInStatus()
	w.assertParentIsValid(parentSerial)
}

// takeOver starts with the keys and signatures of another server, for which the parent zone has a DS.
func (w *simulation) takeOver() {
	keys := pick(w, generateKeys, rsaKeys)(w.t)
	w.signElsewhere(apex, pick[uint32](w, 5, 50), keys)
	w.locked(func() { w.resolver = newCachingResolver() })
	w.publishDS([][]byte{dsOf(keys[0].DNSKEY)})

	copies := pick(w, 1, 2)
	w.logf("import %d copies of keys with the algorithm %d", copies, keys[0].Algorithm())
	require.NoError(w.t, w.signer.Import(w.t.Context(), apex, slices.Repeat(keys, copies)))
	w.enable()
}

func (w *simulation) logf(format string, a ...any) {
	w.history = append(w.history, fmt.Sprint(time.Now().Unix(), " ")+fmt.Sprintf(format, a...))
}

// wait lets the signer work, and ends the test if it has broken a rule.
func (w *simulation) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
	w.resolve()
	w.locked(func() { require.NoError(w.t, w.failure) })
}

// locked runs f with entryMu.
func (w *simulation) locked(f func()) {
	w.entryMu.Lock()
	defer w.entryMu.Unlock()
	f()
}

// changeLeader starts a signer that knows only the replicated state. The time without one costs no CPU.
func (w *simulation) changeLeader(outage time.Duration) {
	w.options.Jobs = new(scheduling.Jobs)
	w.restartAfter(outage)
	w.wait(0)
}

func (w *simulation) proposeAndResolve(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	w.entryMu.Lock()
	w.entries++
	if w.entries > maxEntries {
		w.failure = cmp.Or(w.failure, errors.New("the signer loops"))
	}
	failure := w.failure
	w.entryMu.Unlock()
	if failure != nil {
		return nil, failure
	}

	defer w.resolve()
	return w.propose(ctx, changes)
}

// resolve lets the resolver query the zone and its parent.
func (w *simulation) resolve() {
	w.entryMu.Lock()
	defer w.entryMu.Unlock()

	view := w.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	w.resolver.queryZone(view.Content(zone.ID))
	w.resolver.ds.serve(cachedRRset{values: w.parentDS(), ttl: w.dsTTL})
	w.failure = cmp.Or(w.failure, w.resolver.validate())

	cds := w.records(apex, record.TypeCDS)
	requestsDS := len(cds) > 0 && !contains(cds, dnssec.DeleteCDS)
	w.hasRequestedDS = (w.hasRequestedDS || requestsDS) && len(w.records(apex, record.TypeDNSKEY)) > 0
}

func (w *simulation) parentDS() [][]byte {
	if w.parent.isManaged() {
		return w.records(parentApex, record.TypeDS)
	}
	return w.registry.ds.Load().Data
}

// isRefused reports whether the registrar refuses a DS RRset.
func (w *simulation) isRefused(ds [][]byte) bool {
	return slices.ContainsFunc(ds, func(rdata []byte) bool { return rdata[2] == w.refusedAlgorithm })
}

func (w *simulation) publishDS(ds [][]byte) {
	if w.isRefused(ds) {
		w.logf("  the registrar refuses %.3x", ds)
		return
	}

	w.logf("  the parent has %.3x", ds)
	if w.parent.isManaged() {
		w.try(record.ReplaceOp(parentApex, apex, record.TypeDS, w.dsTTL, ds...))
		return
	}

	if w.hasConfirmedNone && cacheKey(ds) != cacheKey(w.parentDS()) {
		w.locked(func() { w.resolver.excused[cacheKey(ds)] = true })
	}
	w.registry.publish(ds, w.dsTTL)
	w.resolve()
}

func (w *simulation) assertAtRest() {
	// The status does not mention a change of the chain, and a new TTL of the chain waits for the next pass.
	w.changeLeader(0)
	w.wait(10 * time.Second)
	assert.Empty(w.t, w.options.Jobs.Failures())
	serial := w.serialOf(apex)

	w.changeLeader(10 * time.Minute)
	w.wait(5 * time.Second)
	assert.Equal(w.t, serial, w.serialOf(apex), "the serial has risen without a renewal")

	var before, after int
	w.locked(func() { before = w.entries })
	w.wait(5 * time.Second)
	w.locked(func() { after = w.entries })
	assert.Equal(w.t, before, after, "the signer still proposes changes")
}

func (w *simulation) assertAsInStatus() {
	status, isSigned := w.statusIfSigned()
	if !isSigned {
		assert.Empty(w.t, w.signedRRsets())
		return
	}

	var wanted [][]byte
	for _, key := range status.Keys {
		if !key.Leaves {
			wanted = append(wanted, key.DNSKEY)
		}
	}
	assert.ElementsMatch(w.t, wanted, w.records(apex, record.TypeDNSKEY))
	assert.Equal(w.t, w.parent != unsignedParent, status.Secure, "secure")

	// Without an option, the zone keeps its chain.
	options := strings.Split(status.Policy, ",")
	keepsNSEC3 := !slices.Contains(options, "nsec") && len(w.records(apex, record.TypeNSEC3PARAM)) > 0
	denial := dnssec.NSEC
	if keepsNSEC3 || slices.Contains(options, "nsec3") {
		denial = dnssec.NSEC3
	}
	w.verifyAsFromScratch("at rest", denial)
}

func (w *simulation) assertParentIsValid(firstSerial uint32) {
	switch w.parent {
	case foreignParent:
		assert.Equal(w.t, firstSerial, w.serialOf(parentApex), "a change has invalidated the signatures of the parent zone")
	case signedParent:
		report, err := w.signer.Check(parentApex)
		require.NoError(w.t, err)
		assert.Empty(w.t, report.Problems)
	}
}

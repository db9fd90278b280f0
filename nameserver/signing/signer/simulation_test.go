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

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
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
	s := &simulation{random: rand.New(rand.NewPCG(seed, 2)), registry: registry, resolver: newCachingResolver()}
	s.parent = pick(s, remoteParent, remoteParent, remoteParent, signedParent, unsignedParent, foreignParent, hiddenParent)
	s.dsTTL = pick[uint32](s, 1, 20, 60)
	registry.publish(nil, s.dsTTL)
	registry.isDown.Store(false)
	if !s.parent.isManaged() {
		s.refusedAlgorithm = pick[uint8](s, 0, 0, dnssec.ED25519)
	}

	extraHosts := pick(s, 0, 0, 0, 14)
	s.isLarge = extraHosts > 0
	if s.isLarge {
		signer.Thresholds{WalkedNames: 5, ValidatedNames: 5, Signatures: 32}.Apply(t)
	}

	s.node = openAt(t, pick(s, record.Level14, record.LatestLevel(), record.LatestLevel()), true, 1, func(*signer.Options) {})
	s.logf("level %d, %d further hosts, parent %s, TTL of the DS %d", s.level, extraHosts, s.parent, s.dsTTL)
	t.Cleanup(func() {
		s.signer.Close()
		if t.Failed() {
			t.Logf("%s\n%s", strings.Join(s.history, "\n"), s.setting(record.ZoneSigning))
		}
	})

	s.do(officeView, hostWithTTL("www", 5))
	for i := range extraHosts {
		s.do(hostWithTTL(fmt.Sprint("h", i), 1))
	}
	s.createParent()

	s.options.Propose = s.proposeAndResolve
	s.changeLeader(0)
	return s
}

func (s *simulation) createParent() {
	if s.parent == remoteParent {
		return
	}

	s.addParentZone(s.dsTTL)
	switch s.parent {
	case hiddenParent:
		s.do(record.RemoveRRsetOp(parentApex, apex, record.TypeNS))
	case signedParent:
		s.signParentZone()
	case foreignParent:
		s.signElsewhere(parentApex, 1, generateKeys(s.t))
	}
}

func (s *simulation) run() {
	parentSerial := s.serialOf(parentApex)
	pick(s, s.enable, s.enable, s.takeOver)()

	for range carelessActions {
		s.wait(pick[time.Duration](s, 0, 1, 1, 3, 8, 20) * time.Second)
		s.actAtRandom()
	}

	// The first poll of a leader corrects a false confirmation, and with it the advice.
	s.changeLeader(time.Second)
	s.wait(time.Second)
	for round := 0; !s.followAdvice(); round++ {
		require.Less(s.t, round, maxAdviceRounds, "the advice does not end the procedure")
		s.wait(2 * time.Second)
	}

	s.assertAtRest()
	s.assertAsInStatus()
	s.assertParentIsValid(parentSerial)
}

// takeOver starts with the keys and signatures of another server, for which the parent zone has a DS.
func (s *simulation) takeOver() {
	keys := pick(s, generateKeys, rsaKeys)(s.t)
	s.signElsewhere(apex, pick[uint32](s, 5, 50), keys)
	s.locked(func() { s.resolver = newCachingResolver() })
	s.publishDS([][]byte{dsOf(keys[0].DNSKEY)})

	copies := pick(s, 1, 2)
	s.logf("import %d copies of keys with the algorithm %d", copies, keys[0].Algorithm())
	require.NoError(s.t, s.signer.Import(s.t.Context(), apex, slices.Repeat(keys, copies)))
	s.enable()
}

func (s *simulation) logf(format string, a ...any) {
	s.history = append(s.history, fmt.Sprint(time.Now().Unix(), " ")+fmt.Sprintf(format, a...))
}

// wait lets the signer work, and ends the test if it has broken a rule.
func (s *simulation) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
	s.resolve()
	s.locked(func() { require.NoError(s.t, s.failure) })
}

// locked runs f with entryMu.
func (s *simulation) locked(f func()) {
	s.entryMu.Lock()
	defer s.entryMu.Unlock()
	f()
}

// changeLeader starts a signer that knows only the replicated state. The time without one costs no CPU.
func (s *simulation) changeLeader(outage time.Duration) {
	s.options.Jobs = new(scheduling.Jobs)
	s.restartAfter(outage)
	s.wait(0)
}

func (s *simulation) proposeAndResolve(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	s.entryMu.Lock()
	s.entries++
	if s.entries > maxEntries {
		s.failure = cmp.Or(s.failure, errors.New("the signer loops"))
	}
	failure := s.failure
	s.entryMu.Unlock()
	if failure != nil {
		return nil, failure
	}

	defer s.resolve()
	return s.propose(ctx, changes)
}

// resolve lets the resolver query the zone and its parent.
func (s *simulation) resolve() {
	s.entryMu.Lock()
	defer s.entryMu.Unlock()

	view := s.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	s.resolver.queryZone(view.Content(zone.ID))
	s.resolver.ds.serve(cachedRRset{values: s.parentDS(), ttl: s.dsTTL})
	s.failure = cmp.Or(s.failure, s.resolver.validate())

	cds := s.records(apex, record.TypeCDS)
	requestsDS := len(cds) > 0 && !contains(cds, dnssec.DeleteCDS)
	s.hasRequestedDS = (s.hasRequestedDS || requestsDS) && len(s.records(apex, record.TypeDNSKEY)) > 0
}

func (s *simulation) parentDS() [][]byte {
	if s.parent.isManaged() {
		return s.records(parentApex, record.TypeDS)
	}
	return s.registry.ds.Load().Data
}

// isRefused reports whether the registrar refuses a DS RRset.
func (s *simulation) isRefused(ds [][]byte) bool {
	return slices.ContainsFunc(ds, func(rdata []byte) bool { return rdata[2] == s.refusedAlgorithm })
}

func (s *simulation) publishDS(ds [][]byte) {
	if s.isRefused(ds) {
		s.logf("  the registrar refuses %.3x", ds)
		return
	}

	s.logf("  the parent has %.3x", ds)
	if s.parent.isManaged() {
		s.try(record.ReplaceOp(parentApex, apex, record.TypeDS, s.dsTTL, ds...))
		return
	}

	if s.hasConfirmedNone && cacheKey(ds) != cacheKey(s.parentDS()) {
		s.locked(func() { s.resolver.excused[cacheKey(ds)] = true })
	}
	s.registry.publish(ds, s.dsTTL)
	s.resolve()
}

func (s *simulation) assertAtRest() {
	// The status does not mention a change of the chain, and a new TTL of the chain waits for the next pass.
	s.changeLeader(0)
	s.wait(10 * time.Second)
	assert.Empty(s.t, s.options.Jobs.Failures())
	serial := s.serialOf(apex)

	s.changeLeader(10 * time.Minute)
	s.wait(5 * time.Second)
	assert.Equal(s.t, serial, s.serialOf(apex), "the serial has risen without a renewal")

	var before, after int
	s.locked(func() { before = s.entries })
	s.wait(5 * time.Second)
	s.locked(func() { after = s.entries })
	assert.Equal(s.t, before, after, "the signer still proposes changes")
}

func (s *simulation) assertAsInStatus() {
	status, isSigned := s.statusIfSigned()
	if !isSigned {
		assert.Empty(s.t, s.signedRRsets())
		return
	}

	var wanted [][]byte
	for _, key := range status.Keys {
		if !key.Leaves {
			wanted = append(wanted, key.DNSKEY)
		}
	}
	assert.ElementsMatch(s.t, wanted, s.records(apex, record.TypeDNSKEY))
	assert.Equal(s.t, s.parent != unsignedParent, status.Secure, "secure")

	// Without an option, the zone keeps its chain.
	options := strings.Split(status.Policy, ",")
	keepsNSEC3 := !slices.Contains(options, "nsec") && len(s.records(apex, record.TypeNSEC3PARAM)) > 0
	denial := dnssec.NSEC
	if keepsNSEC3 || slices.Contains(options, "nsec3") {
		denial = dnssec.NSEC3
	}
	s.verifyAsFromScratch("at rest", denial)
}

func (s *simulation) assertParentIsValid(firstSerial uint32) {
	switch s.parent {
	case foreignParent:
		assert.Equal(s.t, firstSerial, s.serialOf(parentApex), "a change has invalidated the signatures of the parent zone")
	case signedParent:
		report, err := s.signer.Check(parentApex)
		require.NoError(s.t, err)
		assert.Empty(s.t, report.Problems)
	}
}

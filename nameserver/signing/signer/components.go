package signer

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// The components of a Signer. Each has pointers to those that it needs, which are declared before it,
// followed by its own state. README.md has the order of their locks.

// environment reads and changes the state of the cluster. Its fields do not change after connect.
type environment struct {
	options Options
	ctx     context.Context // ends with Close
	thefts  *thefts
}

// signingCounters count the work for entries and loads since the start. Previews do not count.
type signingCounters struct {
	signatureCount atomic.Uint64
	signingTime    atomic.Int64 // in nanoseconds
}

// signedZoneList caches the list of the zones with a policy. A list that it has returned never changes.
type signedZoneList struct {
	count func() int // Options.SignedZones

	mu                 sync.Mutex
	signedZones        []record.Zone
	signedZonesVersion uint64 // store.View.Settings when signedZones was read
	signedZonesRead    bool
}

// clusterClock follows the time of the majority, and its gaps. A stored reading never changes.
type clusterClock struct {
	*environment

	reading            atomic.Pointer[clockReading] // nil until the clocks have been compared
	clocksCompared     chan struct{}                // closed when signatures no longer wait for that comparison
	markClocksCompared func()                       // closes clocksCompared
	compareNow         chan struct{}                // see Replan
}

// pacer sizes, proposes and recognizes steps. Only the goroutine of maintainZones proposes and
// yields, so there is at most one current step.
type pacer struct {
	*environment

	stepPrefix   [8]byte                   // of the IDs of the changes that sign in steps
	currentStep  atomic.Pointer[step]      // the one being proposed, or nil
	timePerRRset atomic.Int64              // in the last step, in nanoseconds
	lastChange   atomic.Pointer[time.Time] // of the last entry with other changes, or nil
	pendingPause time.Duration             // see yield
}

// bogusReporter reports the changes that are refused since resolvers would reject their result. It
// alone raises alarmRefusal.
type bogusReporter struct {
	*environment
	alarms *alarms

	bogusChanges atomic.Uint64
}

// signingTools are the components that the signing of loads, entries and served zones has in common.
type signingTools struct {
	*environment
	keyring  *keyring
	counters *signingCounters
	clock    *clusterClock
	pacer    *pacer
	bogus    *bogusReporter
}

// loadSigner signs open loads in steps. A load is done only after its validation, and only for the
// records and signing parameters that it had then.
type loadSigner struct {
	signingTools

	mu    sync.Mutex
	loads map[record.LoadID]*loadProgress
}

// entrySigner creates and validates the signing changes of a log entry. It proposes nothing.
type entrySigner struct {
	signingTools
	loads *loadSigner

	policies settingCache[Policy] // by the stored value of the setting
	states   settingCache[State]
}

// watchingTools are the components that the checks of all signed zones have in common.
type watchingTools struct {
	*environment
	alarms *alarms
	zones  *signedZoneList
	clock  *clusterClock
}

// zoneScanner reports the status of the signed zones of this node. It proposes nothing.
type zoneScanner struct {
	watchingTools
	keyring *keyring

	undecryptableZones atomic.Int64 // number of zones whose keys this node cannot decrypt
	mu                 sync.Mutex
	zoneScans          map[record.Name]zoneScan // by apex in lower case
}

// repairQueue passes the errors that revalidation finds to the maintainer. An RRset reaches
// requestedPasses only after Options.ConfirmData has confirmed it.
type repairQueue struct {
	*environment

	foundInvalid    chan struct{} // wakes confirmInvalidSets
	mu              sync.Mutex
	unconfirmed     map[record.Name]invalidSets
	requestedPasses map[record.Name]invalidSets // zones with an error, and their confirmed RRsets
}

// revalidator validates the zones that this node serves. It requests repairs, and proposes nothing.
type revalidator struct {
	watchingTools
	repairs *repairQueue

	revalidated atomic.Uint64 // number of signatures
}

// keyEditor serves the requests of users about keys. It needs no background work, so it works in sandboxes.
type keyEditor struct {
	*environment
	keyring *keyring
	clock   *clusterClock
}

// delegationKeeper compares zones with their parents and other signers, and writes the DS into local
// parents. It has no private keys.
type delegationKeeper struct {
	watchingTools
}

// maintainer renews signatures, repairs zones and advances rollovers on the leader. All its methods
// run in the goroutine of maintainZones.
type maintainer struct {
	signingTools
	loads   *loadSigner
	scanner *zoneScanner
	repairs *repairQueue
}

// connect returns a Signer whose components have their dependencies. It starts nothing.
func connect(ctx context.Context, o Options) *Signer {
	s := &Signer{environment: environment{options: o, ctx: ctx, thefts: &thefts{read: o.StolenIn}}}
	env := &s.environment
	keys := &keyring{sealer: o.Secret}
	clock := &s.clusterClock
	s.clusterClock = clusterClock{environment: env, compareNow: make(chan struct{}, 1)}
	s.pacer = pacer{environment: env}
	s.bogus = bogusReporter{environment: env, alarms: &s.alarms}

	tools := signingTools{environment: env, keyring: keys, counters: &s.counters, clock: clock, pacer: &s.pacer, bogus: &s.bogus}
	s.loads = loadSigner{signingTools: tools, loads: make(map[record.LoadID]*loadProgress)}
	s.entrySigner = entrySigner{signingTools: tools, loads: &s.loads}

	watching := watchingTools{environment: env, alarms: &s.alarms, zones: &signedZoneList{count: o.SignedZones}, clock: clock}
	s.zoneScanner = zoneScanner{watchingTools: watching, keyring: keys, zoneScans: make(map[record.Name]zoneScan)}
	s.repairs = repairQueue{
		environment: env, foundInvalid: make(chan struct{}, 1),
		unconfirmed: make(map[record.Name]invalidSets), requestedPasses: make(map[record.Name]invalidSets),
	}
	s.revalidator = revalidator{watchingTools: watching, repairs: &s.repairs}
	s.keyEditor = keyEditor{environment: env, keyring: keys, clock: clock}
	s.delegationKeeper = delegationKeeper{watchingTools: watching}

	s.maintainer = maintainer{signingTools: tools, loads: &s.loads, scanner: &s.zoneScanner, repairs: &s.repairs}
	return s
}

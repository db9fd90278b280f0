// Package signer signs the zones with the setting ZoneDNSSEC (DNSSEC, RFC 4033 to 4035).
//
// It manages and encrypts the keys of zones, interprets their policies, and decides when to create
// signatures: those of a change in the log entry of that change (Complete), all others in steps
// while this node is the leader. No version of a zone is ever served partly signed.
//
// It must not depend on how the cluster reaches consensus, which node is the leader, how signatures
// are created (store/dnssec) or when a rollover may proceed (store/dnssec/rollover).
package signer

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// Where to start: sign_entry.go signs the changes of users, maintenance.go is the leader's own work,
// key_rollover.go explains the state of the keys, and components.go lists the parts of a Signer.
//
// The word "step" has four meanings in this package:
//
//	step           one part of work that is too large to do at once, such as signing a zone (type step)
//	rollover step  a rollover.Move, such as publishing a key
//	clock step     a jump of the cluster time (clock_steps.go)
//	next step      a line of the status that says what remains to be done (type Step)

// Options are the dependencies of a Signer. HandOver, Ahead, QueryLoad, Resolvers and Log
// are optional. The functions are called from several goroutines; View, Preview and Leading must
// not wait for other nodes.
type Options struct {
	View    func() *store.View
	Preview func(changes [][]byte, now int64) (*store.PreviewedEntry, error) // store.Store.PreviewEntry
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	Leading func() bool // reports whether this node is the leader
	Secret  Sealer
	// StolenIn returns a function that reports whether a thief has a key. It may be nil.
	StolenIn func(*store.View) func(settinglist.Sealed) bool
	// SignedZones is store.Store.SignedZones, or nil. It saves searching the settings of all zones.
	SignedZones func() int
	// Applied reports whether all nodes of the cluster have applied the entry with this index.
	Applied func(ctx context.Context, index uint64) bool
	// HandOver transfers leadership to a node that can decrypt the keys that this one cannot. It is
	// nil if there is no other node.
	HandOver func(ctx context.Context) error
	// Ahead returns how far the clocks of the majority are ahead of the local one; false if no node
	// responded. It is nil if there is no other node.
	Ahead func(ctx context.Context) (time.Duration, bool)
	// QueryLoad returns the load of the node, to which signing yields; nil means NoQueries.
	QueryLoad func() QueryLoad
	// Resolvers returns the resolvers that find the name servers of parent zones; nil means
	// those of the system.
	Resolvers func() resolver.Servers
	Log       *slog.Logger
	Offline   bool // no queries are sent to parent zones and other signers
	// NotBefore is a time that has certainly passed. Nothing is signed with an earlier one.
	NotBefore time.Time

	// VerifyEvery, if set, limits the interval between two revalidations of all zones.
	VerifyEvery time.Duration
	// Differences, if set, returns a number that changes when some node turns out to have wrong data.
	// That node may have signed the data, so all zones are revalidated. It must not block.
	Differences func() uint64
	// ConfirmData requests a new comparison of data, and reports whether this node is the leader and
	// equals a majority. If it is nil, invalid signatures are not replaced.
	ConfirmData func(ctx context.Context) bool

	// VerifyDelegation, if set, requests a verification of the delegation of a zone. It must not block.
	VerifyDelegation func(apex record.Name)

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Signer signs zones. It is safe for concurrent use.
type Signer struct {
	// See components.go. The embedded components provide exported methods.
	clusterClock
	entrySigner
	zoneScanner
	keyEditor
	delegationKeeper

	environment environment
	alarms      alarms
	counters    signingCounters
	pacer       pacer
	bogus       bogusReporter
	loads       loadSigner
	repairs     repairQueue
	revalidator revalidator
	maintainer  maintainer

	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns a Signer that does no background work until Start.
func New(o Options) *Signer {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))

	ctx, cancel := context.WithCancel(context.Background())
	s := connect(ctx, o)
	s.cancel = cancel
	s.clocksCompared = make(chan struct{})
	_, _ = rand.Read(s.pacer.stepPrefix[:]) // never fails
	s.markClocksCompared = sync.OnceFunc(func() { close(s.clocksCompared) })
	return s
}

// Start starts the background work. Call it at most once, before Close.
func (s *Signer) Start() {
	o := &s.environment.options
	ctx := s.environment.ctx

	s.running.Go(s.maintainer.maintainZones)
	s.running.Go(s.scanZones)

	if o.Ahead != nil {
		start := time.Now()
		s.running.Go(func() { s.compareClocks(start) })
		s.running.Go(func() { scheduling.Lead(ctx, o.Leading, s.storeGaps) })
	} else {
		s.markClocksCompared()
	}

	if !o.Offline {
		s.running.Go(func() { scheduling.Lead(ctx, o.Leading, s.pollServers) })
	}
	s.running.Go(func() { scheduling.Lead(ctx, o.Leading, s.syncParentDS) })
	s.running.Go(s.revalidator.revalidateZones)
	s.running.Go(s.repairs.confirmInvalidSets)
}

// Open starts a Signer, which runs until Close.
func Open(o Options) *Signer {
	s := New(o)
	s.Start()
	return s
}

// Close stops all background work. A proposed change may still be committed. Complete keeps
// working.
func (s *Signer) Close() {
	s.cancel()
	s.running.Wait()
}

// listSignedZones returns the zones with a policy. The caller must not modify the list.
func (s *signedZoneList) listSignedZones(view *store.View) []record.Zone {
	if s.count != nil && view.Resident() && s.count() == 0 {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if number := view.Settings(); !s.signedZonesRead || s.signedZonesVersion != number {
		s.signedZones = nil
		s.signedZonesVersion = number
		s.signedZonesRead = true
		for zone := range view.ZoneSettings(record.ZoneDNSSEC) {
			s.signedZones = append(s.signedZones, zone)
		}
	}
	return s.signedZones
}

// signingConfig is the signing policy and state of a zone in a view.
type signingConfig struct {
	zone    record.Zone
	policy  Policy
	state   State
	setting settingReader // reads from the view, so it must not be called after that is closed

	hasVerifiedDS bool // a DS was found after the last poll or confirmation, so state may differ from the stored one
}

// readSigningConfig returns errNoKeys if the zone has no keys yet, and ErrNotSigned if it has no
// policy. After an error, cfg has the fields that were read until then, and always setting.
func readSigningConfig(view *store.View, apex record.Name) (cfg signingConfig, err error) {
	cfg.setting = func(n record.ZoneSetting) []byte { return view.ZoneSetting(apex, n) }
	zone, ok := view.FindZone(apex)
	value := cfg.setting(record.ZoneDNSSEC)
	cfg.zone = zone
	if !ok || value == nil {
		return cfg, ErrNotSigned
	}
	if cfg.policy, err = DecodePolicy(value); err != nil {
		return cfg, err
	}
	if cfg.state, err = decodeState(cfg.setting(record.ZoneSigning)); err != nil {
		return cfg, err
	}

	cfg.applyVerification()
	cfg.applyLocalDS(view)
	return cfg, nil
}

// pendingConfig is readSigningConfig for a policy and a state that an entry has yet to store.
func pendingConfig(apex record.Name, policy Policy, state State, setting settingReader) signingConfig {
	cfg := signingConfig{zone: record.Zone{Apex: apex}, policy: policy, state: state, setting: setting}
	cfg.applyVerification()
	return cfg
}

package signer

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// scanInterval is the shortest interval between two scans.
	scanInterval = time.Second
	// scanPauseFactor is the pause after a scan as a multiple of its duration.
	scanPauseFactor = 3
	// overdueScanInterval is the interval between scans of a zone whose signatures should have been
	// renewed, and invalidScanInterval of one whose signatures are not valid.
	overdueScanInterval = 20 * time.Second
	invalidScanInterval = 3 * time.Second
)

// zoneScan is the result of scanning a signed zone as this node serves it.
type zoneScan struct {
	state          string        // see Status.State
	expires        time.Time     // first expiration of a signature; zero if unsigned
	begins         time.Time     // last inception of a signature; zero if unsigned
	validity       time.Duration // of new signatures
	maxTTL         uint32        // largest TTL of all RRsets in seconds
	scannedAt      time.Time
	clusterTime    time.Time       // at scannedAt
	lastStep       time.Time       // clusterClock.lastClockStep at scannedAt
	isServedSigned bool            // the zone publishes keys, and its signatures are not being removed
	zoneID         uint32          // record.Zone.ID of the scanned content
	signingSetting string          // value of the setting ZoneSigning
	validUntil     time.Time       // when to read the zone again if it does not change; zero: in the next round
	waitReason     rollover.Reason // what the next rollover step waits for; Nothing if there is none
	waitsSince     int64           // Unix seconds
	wrongDS        bool
	isRevoked      bool   // see Status.Revoked
	parentDS       string // see Status
	parentChecked  time.Time
	needsOperator  bool // a step of the status is for the operator
}

// scanZones determines the first signature expiration of each signed zone, and whether this node
// can decrypt its keys. It runs on all nodes.
func (s *zoneScanner) scanZones() {
	zones := newAgenda[struct{}](&s.options)
	var lastStep time.Time
	loggedErr := ""
	job := s.options.Jobs.Add("checking signature expirations") // works on each node
	defer job.End()

	for elapsed := time.Duration(0); sleep.For(s.ctx, scheduling.UntilNextTick(scanPause(elapsed))); {
		job.Step()
		start := time.Now()
		view := s.options.View()
		s.forgetZones(zones.update(view))
		if step := s.clock.lastClockStep(); !step.Equal(lastStep) {
			lastStep = step
			zones.makeAllDue()
		}

		// A zone with an error is due in each round, so the round counts all of them. A policy or state
		// that this release cannot read counts, too: this node cannot sign that zone either.
		undecryptable := 0
		lastErr := ""
		for _, z := range zones.takeDue(start) {
			scan, err := s.renewScan(view, z.apex, lastStep)
			if err != nil && !errors.Is(err, errNoKeys) && !errors.Is(err, ErrNotSigned) {
				undecryptable++
				lastErr = err.Error()
			}
			s.publishScan(z.apex.Lower(), scan)
			zones.schedule(z, scan.validUntil)
		}
		view.Close()

		s.undecryptableZones.Store(int64(undecryptable))
		if lastErr != "" && lastErr != loggedErr {
			s.options.Log.Error("cannot decrypt the keys of signed zones; another node has to be the leader",
				slog.Int("zones", undecryptable), slog.String("err", lastErr))
		}
		loggedErr = lastErr
		job.End() // the pause does not count as a stalled job
		elapsed = time.Since(start)
	}
}

// renewScan returns the current status of a zone, also together with an error about its state or its
// keys. It reads the RRsets only if their last scan is outdated.
func (s *zoneScanner) renewScan(view *store.View, apex record.Name, lastStep time.Time) (zoneScan, error) {
	now := time.Now()
	cfg, err := readSigningConfig(view, apex)
	isServedSigned := err == nil && cfg.state.publishesKeys() && !cfg.state.Ending
	if err == nil {
		_, err = s.keyring.decryptAll(apex, &cfg.state, cfg.setting)
	}

	scan := s.lastScan(apex)
	signing := string(cfg.setting(record.ZoneSigning))
	hasChanged := scan.zoneID != cfg.zone.ID || scan.signingSetting != signing || !scan.lastStep.Equal(lastStep)
	if hasChanged || now.Sub(scan.scannedAt) > scan.maxAge(cfg.policy) {
		clusterTime := s.clock.nowOrLocal()
		scan = scanZone(view, cfg.zone.ID)
		scan.signingSetting = signing
		scan.clusterTime = clusterTime
		scan.lastStep = lastStep
		scan.isServedSigned = isServedSigned
	}
	scan.state = stateName(&cfg, err)
	scan.validity = cfg.policy.validity()

	st := s.statusAfterScan(view, &cfg, err, &scan)
	scan.needsOperator = slices.ContainsFunc(st.Steps(now), func(step Step) bool { return step.Who == ByOperator })
	if err != nil {
		scan.validUntil = time.Time{}
		return scan, err
	}

	scan.validUntil = scan.scannedAt.Add(scan.maxAge(cfg.policy))
	scan.wrongDS = st.WrongDS
	scan.isRevoked = st.Revoked
	scan.parentDS = st.ParentDS
	scan.parentChecked = st.Checked
	scan.waitReason = rollover.Nothing

	// The next steps depend on the time while the zone waits for caches.
	clusterTime := s.clock.nowOrLocal()
	if left := st.Until.Sub(clusterTime); left > 0 {
		scan.expireBy(now.Add(left))
	}

	if cfg.state.Roll.Pending() {
		f := s.rolloverFacts(&cfg, view, clusterTime)
		f.ZoneTTL = scan.maxTTL
		_, scan.waitReason, _ = cfg.state.nextRolloverStep(f)
		scan.waitReason = max(scan.waitReason, rollover.Leader) // a pending rollover is always reported as waiting
		scan.waitsSince = cfg.state.Roll.Since(f)
		scan.expireBy(now.Add(waitScanInterval(&cfg.state, scan.waitReason, f.Now)))
	}
	return scan, nil
}

// waitScanInterval returns for how long the reason why a rollover waits is used. now is in Unix seconds.
// A wait for caches has a known end, and one for the parent zone ends with a change of the state. Other
// reasons depend on the time, and so does that of a rollover that may turn out to be stuck.
func waitScanInterval(state *State, reason rollover.Reason, now int64) time.Duration {
	const longInterval = time.Hour

	isLongWait := reason == rollover.Caches || reason == rollover.Parent
	mayGetStuck := state.Roll.Stuck(now+int64(longInterval/time.Second), int64(stallTimeout/time.Second))
	if isLongWait && !mayGetStuck && !state.confirmationWaitsForNodes() {
		return longInterval
	}
	return stallTimeout / 2
}

// expireBy makes the result expire at a time, unless it does so earlier.
func (z *zoneScan) expireBy(at time.Time) {
	if at.Before(z.validUntil) {
		z.validUntil = at
	}
}

// publishScan stores the result for a zone, and updates the alarm about signatures that have expired or
// are not valid yet. Revalidation finds them too, but can take hours.
func (s *zoneScanner) publishScan(apex record.Name, scan zoneScan) {
	if reason := scan.invalidTime(); reason != "" {
		text := fmt.Sprintf("resolvers reject responses for %v: %s. %s", apex, reason, clockAdvice(scan.clusterTime))
		s.alarms.raise(alarmTime, apex, text)
	} else {
		s.alarms.clear(alarmTime, apex)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.zoneScans[apex] = scan
}

// forgetZones removes the results and the alarms of zones that are no longer signed.
func (s *zoneScanner) forgetZones(zones []record.Name) {
	for _, apex := range zones {
		s.alarms.clear(alarmTime, apex)
		s.mu.Lock()
		delete(s.zoneScans, apex)
		s.mu.Unlock()
	}
}

// invalidTime describes a signature that was not valid at the time of the scan, or returns "".
func (z *zoneScan) invalidTime() string {
	switch {
	case !z.isServedSigned || z.expires.IsZero():
	case z.expires.Before(z.clusterTime):
		return "a signature expired " + z.expires.Format(time.RFC3339)
	case z.begins.After(z.clusterTime):
		return "a signature is not valid before " + z.begins.Format(time.RFC3339)
	}
	return ""
}

// scanPause returns the pause after a scan of this duration. Changes of many zones could otherwise keep
// a node permanently busy. Rollovers need the TTLs that are found, so the pause is at most a minute.
func scanPause(took time.Duration) time.Duration {
	return max(scanInterval, min(scanPauseFactor*took, time.Minute))
}

// maxAge returns how long the result is used. Signatures with less than a third of their validity left
// are overdue and about to be renewed, so the zone is scanned again quickly to avoid a false alarm.
func (z *zoneScan) maxAge(p Policy) time.Duration {
	if z.invalidTime() != "" {
		return invalidScanInterval
	}
	if validity := p.validity(); z.expires.IsZero() || z.expires.Sub(z.clusterTime) > validity/3 {
		return validity / scansPerValidity
	}
	return min(p.validity()/scansPerValidity, overdueScanInterval)
}

// scanZone returns the period in which all signatures of a zone are valid, and its largest TTL. Both
// include the RRsets of views.
func scanZone(view *store.View, zone uint32) zoneScan {
	out := zoneScan{scannedAt: time.Now(), zoneID: zone}
	view.EachSet(zone, func(_ []byte, _ record.Type, set record.Set) bool {
		out.addRRset(set)
		return true
	})
	for set := range view.SetsInViews(zone) {
		out.addRRset(set)
	}
	return out
}

func (z *zoneScan) addRRset(set record.Set) {
	z.maxTTL = max(z.maxTTL, set.TTL())
	for it := set.Sigs(); it.Next(); {
		sig, ok := record.ParseRRSIG(it.RData())
		if !ok {
			continue
		}

		if at := record.SignatureTime(sig.Expiration, z.scannedAt); z.expires.IsZero() || at.Before(z.expires) {
			z.expires = at
		}
		if at := record.SignatureTime(sig.Inception, z.scannedAt); at.After(z.begins) {
			z.begins = at
		}
	}
}

// hasExpired reports whether a signature of these RRsets has expired.
func hasExpired(c dnssec.Content, sets []dnssec.Touched, now time.Time) bool {
	for _, t := range sets {
		set := c.Get(t.Key, t.Type)
		if set == nil {
			continue
		}
		for it := set.Sigs(); it.Next(); {
			if sig, ok := record.ParseRRSIG(it.RData()); ok && record.SignatureTime(sig.Expiration, now).Before(now) {
				return true
			}
		}
	}
	return false
}

// lastScan returns the result of the latest scan of a zone, or the zero value.
func (s *zoneScanner) lastScan(apex record.Name) zoneScan {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.zoneScans[apex.Lower()]
}

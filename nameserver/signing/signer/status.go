package signer

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// Values of Status.State.
const (
	StateSigning = "signing" // being signed in steps; served unsigned until the keys are published
	StateSigned  = "signed"
	StateLeaving = "leaving" // signing was disabled; signed until no resolver can have a DS
	StateEnding  = "ending"  // the keys are removed; the signatures are being removed in steps
	StateFailed  = "failed"  // see Status.Error
)

// States are all values of Status.State.
var States = []string{StateSigning, StateSigned, StateLeaving, StateEnding, StateFailed}

// WaitReasons returns all values of Status.Waits, which are also the keys of Stats.Waits.
func WaitReasons() (list []string) {
	for _, r := range rollover.Reasons() {
		list = append(list, r.String())
	}
	return list
}

// Status is the signing status of a zone, as this node serves it.
type Status struct {
	Zone    string    `json:"zone"`
	Serial  uint32    `json:"serial"`
	State   string    `json:"state"`
	Policy  string    `json:"policy"`             // in the format of `zone set`
	Secure  bool      `json:"secure"`             // validating resolvers accept it, according to the last known DS RRset of the parent zone
	Bogus   bool      `json:"bogus,omitempty"`    // validating resolvers reject it
	WrongDS bool      `json:"wrong_ds,omitempty"` // the parent zone has a DS that matches no published key
	Keys    []Key     `json:"keys,omitempty"`
	Expires time.Time `json:"expires,omitzero"` // first expiration of a signature; zero if unknown or unsigned

	Next  string    `json:"next,omitempty"`  // next rollover step (rollover.Move)
	Waits string    `json:"waits,omitempty"` // what it waits for (rollover.Reason)
	Until time.Time `json:"until,omitzero"`  // when cached data has expired, if it waits for that
	Error string    `json:"error,omitempty"` // why this node cannot sign the zone
	// MultiSigner is the status of the other signers; nil if there are none.
	MultiSigner *MultiSignerStatus `json:"elsewhere,omitempty"`
	// Undelegated are up to 10 direct child zones on this cluster for which the zone has no NS
	// records.
	Undelegated []string `json:"undelegated,omitempty"`
	// Keyless are up to 10 direct child zones that are unsigned although the zone has a DS for
	// them.
	Keyless []string `json:"keyless,omitempty"`
	// LocalParent is the enclosing zone, if the cluster updates the DS there once it has the delegation.
	LocalParent *LocalParent `json:"above,omitempty"`
	// PollsParent reports whether the leader queries the parent zone for its DS.
	PollsParent bool `json:"looks,omitempty"`
	// SOAExpire is the EXPIRE value of the SOA in seconds, if it exceeds MinRemainingValidity, the shortest
	// remaining validity of signatures at any time: secondaries that cannot reach their primary
	// then serve expired signatures.
	SOAExpire            uint32 `json:"soa_expire,omitempty"`
	MinRemainingValidity uint32 `json:"least_left,omitempty"`
	// Iterations is the number of NSEC3 iterations, if some resolvers do not accept that many.
	Iterations int `json:"nsec3_iterations,omitempty"`
	// Repaired is when the leader last added missing signatures or corrected the NSEC chain.
	Repaired time.Time `json:"repaired,omitzero"`

	// ParentDS is what the cluster itself has seen in the parent zone: matches, missing or wrong. It is
	// empty if the records were not checked; Secure may then rest on the confirmation of a user.
	ParentDS string `json:"parent_ds,omitempty"`
	// Checked is the time of that observation; zero for a parent zone on this cluster, which is always current.
	Checked time.Time `json:"parent_checked,omitzero"`
	// Withheld is the reason why the parent zone must not get the DS records: stolen or elsewhere.
	Withheld string `json:"ds_withheld,omitempty"`
	// Revoked reports that a verification has found a DS only for a leaving key, contrary to `ds-seen`.
	// It is false while the zone still requests that DS, since the operator has nothing to do yet.
	Revoked bool `json:"ds_seen_revoked,omitempty"`
	// UnsignedParent is an unsigned zone of this cluster that interrupts the chain of trust.
	UnsignedParent string `json:"unsigned_parent,omitempty"`
	// Options explains the options of Policy that lack their full effect.
	Options []OptionWarning `json:"option_warnings,omitempty"`

	// Request is what the parent zone has to do, whatever the next rollover step is.
	Request ParentRequest `json:"parent_request,omitzero"`
	// HasDS reports that the parent zone is known to have a DS record, whether or not it matches.
	HasDS bool `json:"has_ds,omitempty"`
}

// Key is the public part of a zone's key.
type Key struct {
	Tag           uint16    `json:"tag"`
	Algorithm     uint8     `json:"algorithm"`
	KSK           bool      `json:"ksk,omitempty"`
	ZSK           bool      `json:"zsk,omitempty"`
	Other         bool      `json:"other,omitempty"`  // it belongs to another signer
	IsPublished   bool      `json:"shown,omitempty"`  // it is in the DNSKEY RRset
	Signs         bool      `json:"signs,omitempty"`  // new signatures are created with it
	IsDSRequested bool      `json:"asked,omitempty"`  // a DS for it is requested from the parent zone
	Leaves        bool      `json:"leaves,omitempty"` // it is being retired
	Kept          bool      `json:"kept,omitempty"`   // it is from the old server's unfinished rollover, and stays until the next one
	Made          time.Time `json:"made,omitzero"`    // zero if unknown
	DNSKEY        []byte    `json:"dnskey"`           // rdata
	DS            []byte    `json:"ds,omitempty"`     // rdata with a SHA-256 digest; only for KSKs that are not stolen

	Stolen   bool `json:"stolen,omitempty"`    // a thief has the private key
	AtParent bool `json:"at_parent,omitempty"` // the last poll or verification has found its DS

	SignsKeys bool `json:"signs_keys,omitempty"` // it signs the DNSKEY RRset; Signs is about the other RRsets
}

// keyHeaderSize is the number of bytes before the public key of a DNSKEY record, and before the digest
// of a DS record (RFC 4034 sections 2.1 and 5.1).
const keyHeaderSize = 4

// PublicKey returns the public key in base64.
func (k Key) PublicKey() string {
	return base64.StdEncoding.EncodeToString(k.DNSKEY[min(len(k.DNSKEY), keyHeaderSize):])
}

// Digest returns the digest of DS in hexadecimal.
func (k Key) Digest() string { return fmt.Sprintf("%X", k.DS[min(len(k.DS), keyHeaderSize):]) }

// ErrNotSigned is returned for zones without a signing policy.
var ErrNotSigned = errors.New("the cluster does not sign the zone; run `eider zone set ZONE dnssec=on` to sign it")

// cannotStartError is ErrNotSigned for a zone whose signing would be refused. It has the reason in
// place of the advice to start.
type cannotStartError struct{ reason string }

func (e cannotStartError) Error() string { return "the cluster does not sign the zone: " + e.reason }

func (cannotStartError) Unwrap() error { return ErrNotSigned }

// explainNotSigned returns ErrNotSigned for a zone without a policy, with advice that applies to it.
func explainNotSigned(view *store.View, apex record.Name) error {
	zone, exists := view.FindZone(apex)
	if !exists {
		return ErrNotSigned
	}

	setting := func(n record.ZoneSetting) []byte { return view.ZoneSetting(apex, n) }
	state, _ := decodeState(setting(record.ZoneSigning)) // without a state, the zone has no imported keys
	published := rdataOf(view.Content(zone.ID).Get(apex.Key(), record.TypeDNSKEY))

	var refusal *record.Refusal
	if err := checkCanStart(zone.Apex, setting, Policy{}, &state, published); errors.As(err, &refusal) {
		return cannotStartError{refusal.Reason}
	}
	return ErrNotSigned
}

// Status returns the signing status of the zone with this apex, or of all zones if apex is empty.
func (s *zoneScanner) Status(apex record.Name) (list []Status, err error) {
	view := s.options.View()
	defer view.Close()

	if apex != "" {
		cfg, err := readSigningConfig(view, apex)
		if errors.Is(err, ErrNotSigned) {
			return nil, explainNotSigned(view, apex)
		}
		return []Status{s.status(view, &cfg, err)}, nil
	}

	for _, zone := range s.zones.listSignedZones(view) {
		cfg, err := readSigningConfig(view, zone.Apex)
		if !errors.Is(err, ErrNotSigned) {
			list = append(list, s.status(view, &cfg, err))
		}
	}
	return list, nil
}

// status is statusAfterScan with the latest scan of the zone.
func (s *zoneScanner) status(view *store.View, cfg *signingConfig, err error) Status {
	scan := s.lastScan(cfg.zone.Apex)
	return s.statusAfterScan(view, cfg, err, &scan)
}

// statusAfterScan returns the status of a zone with the expiration and the TTL that a scan has found.
// cfg and err are the results of readSigningConfig.
func (s *zoneScanner) statusAfterScan(view *store.View, cfg *signingConfig, err error, scan *zoneScan) Status {
	out := Status{Zone: cfg.zone.Apex.String(), Serial: cfg.zone.Serial, Policy: cfg.policy.String()}
	if err == nil {
		_, err = s.keyring.decryptAll(cfg.zone.Apex, &cfg.state, cfg.setting)
	}
	out.State = stateName(cfg, err)
	if err != nil {
		out.Error = err.Error()
	}
	out.Undelegated = undelegatedChildren(view, cfg.zone)
	out.Keyless = unsignedChildrenWithDS(view, cfg.zone)

	hasState := len(cfg.state.Roll.DS) > 0 // decodeState requires at least one version
	if !hasState {
		return out
	}

	out.Options = judgeOptions(cfg.zone.Apex, cfg.policy, &cfg.state, cfg.setting)
	out.LocalParent = parentStatus(view, cfg)
	if at := cfg.state.Repaired; at != 0 {
		out.Repaired = time.Unix(at, 0).UTC()
	}
	out.PollsParent = needsParentPoll(view, cfg.zone.Apex)
	out.addWarnings(view.Content(cfg.zone.ID), cfg)
	out.Expires = scan.expires

	now := s.clock.nowOrLocal()
	f := s.rolloverFacts(cfg, view, now)
	f.ZoneTTL = scan.maxTTL
	out.Keys = keyStatus(cfg, f.Withheld)
	state := cfg.stateWithParent(view, f)
	out.WrongDS = state.wrongDS()
	out.MultiSigner = cfg.multiSignerStatus(f)
	out.Secure, out.Bogus = state.securityStatus(now, out.Expires)
	out.addVerdict(cfg.judgeParent(view))
	out.withholdStolenKeys()
	out.Request = cfg.parentRequest(view, f, out.ParentDS)
	out.HasDS = out.WrongDS || cfg.judgeDS(view, f).exists
	out.Revoked = !out.HasLocalParent() && cfg.state.isConfirmationRevoked() && !out.isRequestFulfilled()
	if unsigned, ok := unsignedAncestor(view, cfg.zone.Apex); ok {
		out.UnsignedParent = unsigned.String()
		out.Secure = false
	}

	step, reason, until := cfg.state.nextRolloverStep(f)
	if step != rollover.None {
		out.Next = step.String()
	}
	out.Waits = reason.String()
	if until != 0 {
		out.Until = time.Unix(until, 0).UTC()
	}
	return out
}

// addWarnings sets the fields for settings that will cause some resolvers to reject the zone or to
// treat it as unsigned.
func (s *Status) addWarnings(c dnssec.Content, cfg *signingConfig) {
	apexKey := cfg.zone.Apex.Key()
	left := uint32(dnssec.MinRemainingValidity(cfg.policy.validity()) / time.Second)
	if set := c.Get(apexKey, record.TypeSOA); set != nil {
		if soa, _ := record.ParseSOA(set.First()); soa.Expire > left {
			s.SOAExpire = soa.Expire
			s.MinRemainingValidity = left
		}
	}
	if set := c.Get(apexKey, record.TypeNSEC3PARAM); set != nil && cfg.policy.Denial == "" { // otherwise the signer replaces the chain
		if n := dnssec.Iterations(set.First()); n > dnssec.MaxSafeIterations {
			s.Iterations = n
		}
	}
}

// stallTimeout is the time after which a rollover is reported as waiting for nodes that have not
// applied a step, or for the leader to sign the zone again.
const stallTimeout = 2 * time.Minute

// nextRolloverStep returns the next rollover step and what it waits for. Once the parent zone has
// the requested DS, it no longer waits for the parent, even though servers of the parent zone may
// still send the old DS until the propagation time has passed.
func (s State) nextRolloverStep(f rollover.Facts) (next rollover.Move, reason rollover.Reason, until int64) {
	f.Applied = !s.Roll.Stuck(f.Now, int64(stallTimeout/time.Second))
	f.Swept = f.Applied
	next, reason, until = s.nextRolloverStepAt(f)

	// The operator has nothing left to do. As with other steps, the nodes are expected to catch up.
	if reason == rollover.Parent && s.confirmationWaitsForNodes() {
		if f.Now-s.Parent.At > int64(stallTimeout/time.Second) {
			return rollover.None, rollover.Nodes, 0
		}
		s.Roll.AskedAt = f.Now
		next, reason, until = s.nextRolloverStepAt(f)
	}

	done := f.Gaps.After(s.Roll.AskedAt, f.Propagation)
	if reason != rollover.Parent || s.Roll.AskedAt == 0 || f.Now >= done {
		return next, reason, until
	}

	f.Now = done
	switch move, nextReason, at := s.nextRolloverStepAt(f); nextReason {
	case rollover.Parent:
		return next, reason, until
	case rollover.Leader, rollover.Caches:
		return move, rollover.Caches, max(at, done)
	default:
		return move, nextReason, at
	}
}

// nextRolloverStepAt is nextRolloverStep for facts that may be in the future.
func (s State) nextRolloverStepAt(f rollover.Facts) (next rollover.Move, reason rollover.Reason, until int64) {
	s = s.withParentDS(f)
	if s.awaitsRemovalOfDS() {
		return rollover.None, rollover.Parent, 0
	}
	if settled, move := s.Roll.Next(f); move == rollover.None {
		s.Roll = settled
	}
	return s.Roll.WaitsFor(f)
}

// stateWithParent returns the state with the current DS RRset of the parent zone, as far as it is
// known.
func (cfg *signingConfig) stateWithParent(view *store.View, f rollover.Facts) State {
	st := cfg.state.withParentDS(f)
	if d, isLocal := localDelegation(view, cfg.zone.Apex); isLocal { // more recent than the recorded one
		keys, hasUnknown := cfg.keysOfDS(d.ds)
		st.Roll = st.Roll.ObserveDS(f, f.Now, keys, hasUnknown, d.dsTTL)
	}
	return st
}

// wrongDS reports whether the parent zone has a DS that matches no published key.
func (s *State) wrongDS() bool { return s.Roll.WrongDS() || (s.Ending && s.Roll.HasDS()) }

// securityStatus reports whether validating resolvers consider the zone secure or bogus. expires is
// the first expiration of a signature.
func (s *State) securityStatus(now, expires time.Time) (secure, bogus bool) {
	if s.Ending || (!expires.IsZero() && expires.Before(now)) {
		return false, s.Roll.HasDS()
	}
	secure, bogus = s.Roll.SecurityStatus()
	// With other signers, no resolver uses this cluster until it is safe (MultiSignerStatus).
	return secure, bogus && !s.Roll.IsMultiSigner()
}

func keyStatus(cfg *signingConfig, stolen rollover.Set) (list []Key) {
	roll := &cfg.state.Roll
	kept := roll.Kept() | parallelKeys(roll)
	atParent := cfg.keysAtParent()
	for id, dnskey := range publicKeys(&cfg.state, cfg.setting) {
		if dnskey == nil {
			continue
		}

		bit := rollover.Set(1) << id
		k := Key{
			Tag:           dnssec.KeyTag(dnskey),
			Algorithm:     dnssec.KeyAlgorithm(dnskey),
			DNSKEY:        bytes.Clone(dnskey),
			KSK:           roll.KSKs(bit) != 0,
			Other:         roll.ExternalKeys()&bit != 0,
			ZSK:           roll.ZSKs(bit) != 0,
			IsPublished:   roll.Published()&bit != 0,
			Signs:         roll.Signers()&bit != 0,
			IsDSRequested: roll.Ask&bit != 0,
			Leaves:        roll.Want&bit == 0,
			Stolen:        stolen&bit != 0,
			AtParent:      atParent&bit != 0,
		}
		if i := slices.IndexFunc(roll.Keys, func(item rollover.Key) bool { return int(item.ID) == id }); i >= 0 {
			k.SignsKeys = signsKeySet(roll.Keys[i], dnskey, roll.Published())
			if roll.Keys[i].Made != 0 {
				k.Made = time.Unix(roll.Keys[i].Made, 0).UTC()
			}
		}
		if k.KSK && !k.Stolen {
			k.DS = dnssec.DS(cfg.zone.Apex, dnskey, dnssec.DigestSHA256)
		}
		k.Kept = kept&bit != 0
		if !k.KSK && !k.Other && dnssec.KeyFlags(dnskey)&dnssec.FlagSEP == 0 { // also one that does not sign
			k.ZSK = true
		}
		list = append(list, k)
	}
	return list
}

func stateName(cfg *signingConfig, err error) string {
	switch {
	case errors.Is(err, errNoKeys):
		return StateSigning
	case err != nil:
		return StateFailed
	case cfg.state.Ending:
		return StateEnding
	case !cfg.state.publishesKeys():
		return StateSigning
	case cfg.state.Roll.Want == 0:
		return StateLeaving
	}
	return StateSigned
}

// Stats are statistics of this node.
type Stats struct {
	Signatures uint64         // created since the start of the process
	Signing    time.Duration  // elapsed time in which they were created and validated
	Zones      map[string]int // number of zones by state
	Closed     int            // number of zones whose keys this node cannot decrypt
	Expires    time.Time      // first expiration of a signature in any zone; zero if unsigned
	Overdue    time.Time      // the same, of zones whose signatures should have been renewed long ago
	Faulty     int            // number of zones with Findings
	Refused    uint64         // number of changes refused because resolvers would have rejected the zone
	Reviewed   uint64         // number of signatures that were successfully validated again
	WrongDS    int            // number of zones whose parent zone has a DS that matches no published key
	// Waits is the longest time for which a rollover has been waiting, by reason (WaitReasons).
	Waits map[string]time.Duration
}

// Stats returns the current statistics.
func (s *Signer) Stats() Stats {
	out := Stats{
		Signatures: s.counters.signatureCount.Load(),
		Signing:    time.Duration(s.counters.signingTime.Load()),
		Closed:     s.UndecryptableZones(),
		Zones:      make(map[string]int),
		Waits:      make(map[string]time.Duration),
	}
	out.Refused = s.bogus.bogusChanges.Load()
	out.Reviewed = s.revalidator.revalidated.Load()
	_, out.Faulty = s.alarms.findings()

	now := s.nowOrLocal().Unix()
	s.zoneScanner.mu.Lock()
	defer s.zoneScanner.mu.Unlock()
	for _, z := range s.zoneScans {
		out.Zones[z.state]++
		if !z.expires.IsZero() && (out.Expires.IsZero() || z.expires.Before(out.Expires)) {
			out.Expires = z.expires
		}
		if z.isOverdue(now) && (out.Overdue.IsZero() || z.expires.Before(out.Overdue)) {
			out.Overdue = z.expires
		}
		if z.wrongDS {
			out.WrongDS++
		}
		reason := z.waitReason.String()
		if z.waitReason != rollover.Nothing {
			out.Waits[reason] = max(out.Waits[reason], time.Duration(now-z.waitsSince)*time.Second)
		}
	}
	return out
}

// ZonesNeedingOperator returns up to limit zones that need an action of the operator, in canonical
// order. Status.Steps describes the actions. more reports whether there are further zones.
func (s *zoneScanner) ZonesNeedingOperator(limit int) (zones []record.Name, more bool) {
	zones = s.zonesWhere(func(z zoneScan) bool { return z.needsOperator })
	return zones[:min(limit, len(zones))], len(zones) > limit
}

// RevokedConfirmations returns the zones with Status.Revoked, in canonical order.
func (s *zoneScanner) RevokedConfirmations() []record.Name {
	return s.zonesWhere(func(z zoneScan) bool { return z.isRevoked })
}

// zonesWhere returns the zones whose last scan matches, in canonical order.
func (s *zoneScanner) zonesWhere(matches func(zoneScan) bool) (zones []record.Name) {
	s.mu.Lock()
	for apex, z := range s.zoneScans {
		if matches(z) {
			zones = append(zones, apex)
		}
	}
	s.mu.Unlock()

	slices.SortFunc(zones, func(a, b record.Name) int { return bytes.Compare(a.Key(), b.Key()) })
	return zones
}

// UndecryptableZones returns the number of signed zones whose keys this node cannot decrypt.
func (s *zoneScanner) UndecryptableZones() int { return int(s.undecryptableZones.Load()) }

// DescribeState formats a value of record.ZoneSigning for the history: the keys in use, and the last
// observation of the parent zone.
func DescribeState(value []byte) string {
	st, err := decodeState(value)
	if err != nil {
		return err.Error()
	}

	var parts []string
	for _, k := range st.Roll.Keys {
		if k.Unused == 0 {
			parts = append(parts, st.describeKey(k))
		}
	}
	if st.Parent != nil {
		parts = append(parts, "parent zone seen "+time.Unix(st.Parent.At, 0).UTC().Format(time.RFC3339))
	}
	return strings.Join(parts, ", ")
}

func (s *State) describeKey(k rollover.Key) string {
	role := "ZSK"
	bit := rollover.Set(1) << k.ID
	switch {
	case k.KSK && k.ZSK:
		role = "CSK"
	case k.KSK:
		role = "KSK"
	}

	text := fmt.Sprintf("%s %s", role, dnssec.AlgorithmName(k.Algorithm))
	switch {
	case s.Imported:
		text += " imported"
	case k.Other:
		text += " of another signer"
	case s.Roll.Want&bit == 0:
		text += " retiring"
	}
	if s.Parent != nil && s.Parent.Keys&bit != 0 {
		text += " with DS"
	}
	return text
}

// compareDS returns the value of Status.ParentDS for a result of keysOfDS.
func (cfg *signingConfig) compareDS(keys rollover.Set, hasUnknown bool) string {
	roll := &cfg.state.Roll
	switch published := keys & roll.Published(); {
	case published&^roll.ExternalKeys() != 0:
		return parent.DSMatches
	case published == 0 && (keys != 0 || hasUnknown):
		return parent.DSWrong
	}
	return parent.DSMissing
}

// Summary is the result of the last scan of a zone. Its first fields are those of Status.
type Summary struct {
	State, ParentDS string
	Checked         time.Time
	WrongDS         bool

	IsInvalid    bool      // a signature has expired, or is not valid yet
	Overdue      time.Time // first expiration of a signature, if it should have been renewed long ago
	WaitingSince time.Time // of a key rollover that waits for anything other than caches
}

// Summary returns the state of a zone without reading it. State is empty if it is not signed.
func (s *zoneScanner) Summary(apex record.Name) Summary {
	z := s.lastScan(apex)
	out := Summary{State: z.state, ParentDS: z.parentDS, Checked: z.parentChecked, WrongDS: z.wrongDS, IsInvalid: z.invalidTime() != ""}
	if z.isOverdue(s.clock.nowOrLocal().Unix()) {
		out.Overdue = z.expires
	}
	if z.waitReason != rollover.Nothing && z.waitReason != rollover.Caches {
		out.WaitingSince = time.Unix(z.waitsSince, 0).UTC()
	}
	return out
}

// isOverdue reports whether a signature has less than a third of its validity left at now, in Unix
// seconds. It should have been renewed long before.
func (z *zoneScan) isOverdue(now int64) bool {
	return !z.expires.IsZero() && z.expires.Unix()-now < int64(z.validity.Seconds()/3)
}

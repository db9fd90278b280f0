package signer

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// State is the signing state of a zone, stored in the setting ZoneSigning.
type State struct {
	Needs int            `json:"needs"` // lowest stateVersion that supports this state, as in Policy
	Roll  rollover.State `json:"roll"`
	Chain dnssec.Chains  `json:"chain,omitzero"`
	// Parent is the DS RRset of the parent zone when it was last checked.
	Parent *ObservedDS `json:"parent,omitempty"`
	// FailedPoll is stored, so that all nodes can report it.
	FailedPoll FailedPoll `json:"failed_poll,omitzero"`
	History    DSHistory  `json:"history,omitzero"`
	// Interrupted is Roll.Want before signing was disabled, for the case that it is enabled again in time.
	Interrupted rollover.Set `json:"interrupted,omitempty"`
	// GeneratedDS is the rdata of the latest DS records for a parent zone on this cluster, oldest first.
	// It outlasts the keys. The state machine reads it (record.Classifier.RetiredDS).
	GeneratedDS [][]byte `json:"generated_ds,omitempty"`
	// Imported reports that the zone has imported keys, but the cluster does not sign it yet.
	Imported bool `json:"imported,omitempty"`
	// Ending reports that the keys are removed, and the leader is removing the signatures in steps.
	Ending bool `json:"ending,omitempty"`
	// Repaired is when the leader last repaired signatures or the chain, in Unix seconds.
	Repaired int64 `json:"repaired,omitempty"`
	// FormerPolicy are the policy options of a zone that is no longer signed, for the case that signing is
	// enabled again. All other fields except GeneratedDS are zero then.
	FormerPolicy *Policy `json:"words,omitempty"`
}

// ObservedDS is a DS RRset found in the parent zone.
type ObservedDS struct {
	Keys           rollover.Set `json:"keys"`              // keys that match a DS record
	HasUnknownKeys bool         `json:"strange,omitempty"` // some DS record matches no key of the zone
	TTL            uint32       `json:"ttl"`               // in seconds
	At             int64        `json:"at"`                // Unix seconds
	// Early reports that a user entered it before all nodes published the CDS records that request
	// it. It counts from the time when they do.
	Early bool `json:"early,omitempty"`
	// Queried reports that the leader has compared the records, while users only enter key tags.
	Queried bool `json:"queried,omitempty"`
	// EndsRollover reports that a user has confirmed the absence of any DS while a rollover requested
	// that of the new key. The leader never concludes this: a private zone may have trust anchors.
	EndsRollover bool `json:"ends_rollover,omitempty"`
	// Revokes reports that a verification has found it, contrary to the confirmation of a user.
	Revokes bool `json:"revokes,omitempty"`
}

// DSHistory is what earlier requests and observations say about the DS RRset in the parent zone.
type DSHistory struct {
	// IsBlank reports that the zone has never requested a DS, and that none was ever seen or confirmed.
	IsBlank bool `json:"blank,omitempty"`
	// TTL is in seconds, from the last poll or verification that has found a DS, or else from the
	// confirmations before and after DSTTL was assumed; 0 if it is unknown.
	TTL uint32 `json:"ttl,omitempty"`
	// IsTTLAssumed reports that Roll.DS has DSTTL, because a user has stated no TTL, or a poll knew none.
	IsTTLAssumed bool `json:"ttl_assumed,omitempty"`
	// AbsentSince is the time of the first of the latest polls that have all found no DS, in Unix seconds.
	AbsentSince int64 `json:"absent_since,omitempty"`
}

// observeTTL records the TTL of a DS RRset. While the assumed day hides the observed TTLs in Roll.DS, the
// largest one stays.
func (h *DSHistory) observeTTL(ttl uint32) {
	if !h.IsTTLAssumed || ttl > h.TTL {
		h.TTL = ttl
	}
}

// FailedPoll is the first of the latest queries to the parent zone, all of which have failed.
type FailedPoll struct {
	Servers string `json:"servers"` // the value of record.ZoneParent
	Error   string `json:"error"`
}

// isEmpty reports whether the RRset was empty.
func (d *ObservedDS) isEmpty() bool { return d.Keys == 0 && !d.HasUnknownKeys }

// confirmationWaitsForNodes reports whether a user has confirmed the requested DS RRset, which counts
// once all nodes serve the request.
func (s *State) confirmationWaitsForNodes() bool {
	if s.Parent == nil || !s.Parent.Early {
		return false
	}

	isRequested := s.Parent.Keys == s.Roll.Ask || s.Parent.EndsRollover
	return isRequested && s.Roll.AskedAt == 0
}

// requestsNextDS reports whether a rollover requests the DS of its new KSK, and still publishes the old one.
func (s *State) requestsNextDS() bool {
	r := &s.Roll
	return r.Ask != 0 && r.Ask == r.KSKs(r.Want) && r.KSKs(r.Published())&^r.Want != 0
}

const stateVersion = 1

func (s State) encode() []byte {
	s.Needs = stateVersion
	b, err := json.Marshal(s)
	if err != nil {
		panic(err) // cannot happen: the fields have only types that JSON supports
	}
	return b
}

// equals reports whether two states are stored as the same bytes.
func (s State) equals(other State) bool { return string(s.encode()) == string(other.encode()) }

// errNoKeys is returned for a zone that is to be signed but has no keys yet.
var errNoKeys = errors.New("the zone has no keys yet")

// decodeState parses the value of ZoneSigning. It returns errNoKeys if there is none, or if it only
// keeps the options of an earlier policy; in that case s.FormerPolicy is set.
func decodeState(b []byte) (s State, err error) {
	if b == nil {
		return s, errNoKeys
	}

	if err := json.Unmarshal(b, &s); err != nil {
		return s, fmt.Errorf("cannot read the signing state: %w", err)
	}
	if s.Needs > stateVersion {
		return s, errors.New("the signing state was written by a newer release; upgrade this node")
	}
	if s.FormerPolicy != nil {
		return s, errNoKeys
	}

	r := &s.Roll
	if s.Ending && len(r.DS) == 0 { // the zone had signatures, but no keys
		*r = rollover.New(0)
	}
	if len(r.DNSKEY) == 0 || len(r.Signing) == 0 || len(r.DS) == 0 {
		return s, errors.New("the signing state is incomplete")
	}
	return s, nil
}

// RolloverState returns the state of the keys in a value of record.ZoneSigning. It has no keys if the value
// is missing or cannot be read.
func RolloverState(value []byte) rollover.State {
	s, err := decodeState(value)
	if err != nil {
		return rollover.New(0)
	}
	return s.Roll
}

// publishesKeys reports whether the zone has a DNSKEY RRset of the signer. Until then it is served
// unsigned.
func (s *State) publishesKeys() bool { return s.Roll.Published() != 0 }

// isFinished reports whether signing was disabled and no key is needed any more.
func (s *State) isFinished() bool { return s.Roll.Want == 0 && s.Roll.Signers() == 0 }

// RestoredState returns the value of record.ZoneSigning for a zone that is restored from a backup.
// Resolvers may have cached data again that had expired when the backup was made, and the DS in the
// parent zone has to be checked again if a change was expected. now is in Unix seconds.
func RestoredState(value []byte, now int64) []byte {
	s, err := decodeState(value)
	if err != nil {
		return value // maintainZone reports the error
	}
	s.Roll = s.withObservedDS().Roll.Restored(now)
	if len(s.Roll.Asked) > 0 {
		s.Parent = nil
	}
	return s.encode()
}

// SupersedesBackup reports whether a zone that was deleted after a backup must be restored with the keys
// and the state that it had last. deleted returns its settings, and saved is the DNSKEY rdata in the
// backup. isSameZone means that the zone has existed from the backup until that deletion.
//
// A zone that has started again with other keys has a later state, too, but the parent zone may still
// have the DS for the backup.
func SupersedesBackup(deleted func(record.ZoneSetting) []byte, saved [][]byte, isSameZone bool) bool {
	state, err := decodeState(deleted(record.ZoneSigning))
	if err != nil || state.Ending || !state.publishesKeys() {
		return false
	}

	// The keys of the backup stay in the state for unusedKeyRetention after their rollover.
	_, unknown := state.identifyKeys(saved, deleted)
	lacksSavedKSK := slices.ContainsFunc(unknown, func(key []byte) bool { return dnssec.KeyFlags(key)&dnssec.FlagSEP != 0 })
	return !lacksSavedKSK || (isSameZone && state.latestDS().Keys != 0)
}

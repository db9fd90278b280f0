package signer

import (
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Foresee is the former name of Preview.
//
// Deprecated: use Preview.
func (s *Signer) Foresee(entry *store.PreviewedEntry) *record.Refusal { return s.Preview(entry) }

// ForYou is the former name of ByOperator.
//
// Deprecated: Use ByOperator.
const ForYou = ByOperator

// StepDSAway is the former name of StepRemoveDS.
//
// Deprecated: Use StepRemoveDS.
const StepDSAway = StepRemoveDS

// StepAbove is the former name of StepParentNS.
//
// Deprecated: Use StepParentNS.
const StepAbove = StepParentNS

// Elsewhere is the former name of MultiSignerStatus.
//
// Deprecated: Use MultiSignerStatus.
type Elsewhere = MultiSignerStatus

// Above is the former name of LocalParent.
//
// Deprecated: Use LocalParent.
type Above = LocalParent

// Seen is the former name of ObservedDS.
//
// Deprecated: Use ObservedDS.
type Seen = ObservedDS

// Which is the former name of RolloverRequest.
//
// Deprecated: Use RolloverRequest.
type Which = RolloverRequest

// DoesNotOpen is the former name of UndecryptableKeyText.
//
// Deprecated: Use UndecryptableKeyText.
const DoesNotOpen = UndecryptableKeyText

// Remembered is the former name of MergePolicy.
//
// Deprecated: Use MergePolicy.
func Remembered(next []byte, setting func(record.ZoneSetting) []byte) []byte {
	return MergePolicy(next, setting)
}

// Restored is the former name of RestoredState.
//
// Deprecated: Use RestoredState.
func Restored(value []byte, now int64) []byte { return RestoredState(value, now) }

// Reasons is the former name of WaitReasons.
//
// Deprecated: Use WaitReasons.
func Reasons() (list []string) { return WaitReasons() }

// Ended is the former name of HasExpiredSignature.
//
// Deprecated: Use HasExpiredSignature.
func (s *Status) Ended(now time.Time) bool { return s.HasExpiredSignature(now) }

// ForParent is the former name of KeysForParent.
//
// Deprecated: Use KeysForParent.
func (s *Status) ForParent() (keys []Key, early bool) { return s.KeysForParent() }

// Waiting is the former name of ZonesNeedingOperator.
//
// Deprecated: Use ZonesNeedingOperator.
func (s *Signer) Waiting(limit int) (zones []record.Name, more bool) {
	return s.ZonesNeedingOperator(limit)
}

// Closed is the former name of UndecryptableZones.
//
// Deprecated: Use UndecryptableZones.
func (s *Signer) Closed() int { return s.UndecryptableZones() }

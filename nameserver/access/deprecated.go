package access

import (
	"encoding/binary"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Who is the former name of Client.
//
// Deprecated: Use Client.
type Who = Client

// Seldom is the former name of LogLimiter.
//
// Deprecated: Use LogLimiter.
type Seldom = LogLimiter

// Now is the former name of Allow.
//
// Deprecated: Use Allow.
func (l *LogLimiter) Now(at time.Time) bool { return l.Allow(at) }

// ErrClosed is the former name of ErrUndecryptableKey.
//
// Deprecated: Use ErrUndecryptableKey.
var ErrClosed = ErrUndecryptableKey

// Closed is the former name of UndecryptableKeys.
//
// Deprecated: Use UndecryptableKeys.
func (s *Snapshot) Closed() int { return s.UndecryptableKeys() }

// Now is the former name of Precondition.
//
// Deprecated: Use Precondition.
func (s *Snapshot) Now() record.Precondition { return s.Precondition() }

// For is the former name of RulesFor.
//
// Deprecated: Use RulesFor.
func (s *Snapshot) For(client Client, op Operation) (out []Rule) { return s.RulesFor(client, op) }

// Allowing is the former name of RulesAllowing.
//
// Deprecated: Use RulesAllowing.
func (s *Snapshot) Allowing(op Operation, zone, owner record.Name, t record.Type) (out []Rule) {
	return s.RulesAllowing(op, zone, owner, t)
}

// RestoredBeside is the former name of RestoredWithRules.
//
// Deprecated: Use RestoredWithRules.
func RestoredBeside(old []byte, rules int, now time.Time) []byte {
	return RestoredWithRules(old, rules, now)
}

// SealedBy is the former name of KeysFingerprint.
//
// Deprecated: Use KeysFingerprint.
func SealedBy(view Reader) string { return KeysFingerprint(view) }

// Restored returns the value of record.SettingAccess for a cluster that restores keys and rules
// from a backup, where the value is old; nil if there was never a key or rule. The result differs
// from all earlier values, so that outdated nodes cannot use the previous rules.
//
// Deprecated: Use PlanRestore.
func Restored(old []byte, now time.Time) []byte { return RestoredWithRules(old, 0, now) }

// RestoredWithRules is like Restored for a cluster that keeps its own rules as well. rules is the
// number of slots that they need.
//
// Deprecated: Use PlanRestore.
func RestoredWithRules(old []byte, rules int, now time.Time) []byte {
	value := make([]byte, 8+2*counter.Lists+counter.Extra)
	if len(old) == len(value) {
		copy(value, old)
	}
	binary.BigEndian.PutUint64(value, uint64(now.UnixNano())) // greater than any number of changes
	used := value[8+2*ruleList.Position:]
	binary.BigEndian.PutUint16(used, max(binary.BigEndian.Uint16(used), uint16(min(rules, record.MaxAccess))))
	return value
}

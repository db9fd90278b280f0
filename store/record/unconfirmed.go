package record

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Limits of changes that need confirmation.
const (
	// MaxTrials is the maximum number of unconfirmed changes.
	MaxTrials = 64
	// MaxPartlyUndone is the maximum number of partly undone changes that wait for a user.
	MaxPartlyUndone = 256
	// MaxTrial is the longest time to wait for a confirmation.
	MaxTrial = 24 * time.Hour
)

// IsTrialSetting reports whether a setting holds a Trial.
func IsTrialSetting(n Setting) bool { return n >= SettingTrials && n < SettingTrials+MaxTrials }

// IsPartlyUndoneSetting reports whether a setting holds a Trial that was partly undone.
func IsPartlyUndoneSetting(n Setting) bool {
	return n >= SettingPartlyUndone && n < SettingPartlyUndone+MaxPartlyUndone
}

// Trial is a change that is undone unless it is confirmed in time (OpConfirm). Until then, it is
// the value of a setting from SettingTrials on.
type Trial struct {
	ID     string      `json:"id"`
	By     string      `json:"by,omitempty"`     // the author and the reason, for display
	Author string      `json:"author,omitempty"` // set from AttributionLevel on
	Owner  OwnerID     `json:"owner,omitempty"`  // as which the change was made (Writer)
	Index  uint64      `json:"index"`            // of the log entry
	Until  int64       `json:"until"`            // Unix nanoseconds
	Zones  []TrialZone `json:"zones"`

	Limited bool   `json:"limited,omitempty"` // Writer.Limited; set from AttributesLevel on
	Remains string `json:"remains,omitempty"` // in SettingPartlyUndone: the effects that were not undone, for display
}

// TrialZone holds the effects of an unconfirmed change on one zone.
type TrialZone struct {
	Zone     string         `json:"zone"`
	From     uint32         `json:"from"` // the previous serial
	To       uint32         `json:"to"`
	Made     bool           `json:"made,omitempty"`    // the change created the zone
	Deleted  bool           `json:"deleted,omitempty"` // the change deleted the zone
	Settings []TrialSetting `json:"settings,omitempty"`
	Notes    []TrialNote    `json:"notes,omitempty"` // below AttributesLevel; then the history has them

	Attributes bool `json:"attributes,omitempty"` // the change altered attributes, but not the serial
}

// TrialNote holds the comments and disabled records of an RRset before and after an unconfirmed
// change. Each value is an encoded Note, or nil.
type TrialNote struct {
	Owner string `json:"owner"`
	Type  Type   `json:"type"`
	Was   []byte `json:"was,omitempty"`
	Is    []byte `json:"is,omitempty"`
}

// TrialSetting holds a zone setting before and after an unconfirmed change. nil means unset.
type TrialSetting struct {
	Number ZoneSetting `json:"number"`
	Was    []byte      `json:"was,omitempty"`
	Is     []byte      `json:"is,omitempty"`
}

// Encode is the inverse of DecodeTrial.
func (t *Trial) Encode() []byte {
	b, _ := json.Marshal(t) // cannot fail
	return b
}

// DecodeTrial decodes the value of a setting from SettingTrials on.
func DecodeTrial(value []byte) (t Trial, err error) {
	if err = json.Unmarshal(value, &t); err != nil {
		err = fmt.Errorf("decode unconfirmed change: %w", err)
	}
	return t, err
}

// TrialID returns the short ID that users see for an unconfirmed change.
func TrialID(id RequestID) string { return hex.EncodeToString(id[:unconfirmedIDLen/2]) }

const unconfirmedIDLen = 8

func isUnconfirmedID(s string) bool {
	return len(s) == unconfirmedIDLen && strings.Trim(s, "0123456789abcdef") == ""
}

// Confirm returns the marker that undoes a change unless it is confirmed in time.
func Confirm(within time.Duration) Op {
	return Op{Kind: OpConfirm, Owner: Root, TTL: uint32(within / time.Second)}
}

// ConfirmWithin returns the number of seconds within which c must be confirmed, or 0 if it needs no
// confirmation.
func (c *Change) ConfirmWithin() uint32 {
	if op := c.marker(OpConfirm); op != nil {
		return op.TTL
	}
	return 0
}

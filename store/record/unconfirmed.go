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
	// MaxUnconfirmed is the maximum number of unconfirmed changes.
	MaxUnconfirmed = 64
	// MaxPartlyUndone is the maximum number of partly undone changes that wait for a user.
	MaxPartlyUndone = 256
	// MaxConfirmTime is the longest time to wait for a confirmation.
	MaxConfirmTime = 24 * time.Hour
)

// IsUnconfirmedSetting reports whether a setting holds an [Unconfirmed].
func IsUnconfirmedSetting(n Setting) bool {
	return n >= SettingUnconfirmed && n < SettingUnconfirmed+MaxUnconfirmed
}

// IsPartlyUndoneSetting reports whether a setting holds an [Unconfirmed] that was partly undone.
func IsPartlyUndoneSetting(n Setting) bool {
	return n >= SettingPartlyUndone && n < SettingPartlyUndone+MaxPartlyUndone
}

// Unconfirmed is a change that is undone unless it is confirmed in time (OpConfirm). Until then, it is
// the value of a setting from SettingUnconfirmed on.
type Unconfirmed struct {
	ID     string            `json:"id"`
	By     string            `json:"by,omitempty"`     // the author and the reason, for display
	Author string            `json:"author,omitempty"` // set from AttributionLevel on
	Owner  OwnerID           `json:"owner,omitempty"`  // the owner on whose behalf the change was made (Writer)
	Index  uint64            `json:"index"`            // index of its log entry
	Until  int64             `json:"until"`            // Unix nanoseconds
	Zones  []UnconfirmedZone `json:"zones"`

	Limited bool   `json:"limited,omitempty"` // Writer.Limited; set from AttributesLevel on
	Remains string `json:"remains,omitempty"` // in SettingPartlyUndone: the effects that were not undone, for display
}

// UnconfirmedZone holds the effects of an unconfirmed change on one zone.
type UnconfirmedZone struct {
	Zone        string                  `json:"zone"`
	From        uint32                  `json:"from"` // the previous serial
	To          uint32                  `json:"to"`
	Made        bool                    `json:"made,omitempty"`    // the change created the zone
	Deleted     bool                    `json:"deleted,omitempty"` // the change deleted the zone
	Settings    []UnconfirmedSetting    `json:"settings,omitempty"`
	Annotations []UnconfirmedAnnotation `json:"notes,omitempty"` // below AttributesLevel; then the history has them

	Attributes bool `json:"attributes,omitempty"` // the change altered attributes, but not the serial
}

// UnconfirmedAnnotation holds the comments and disabled records of an RRset before and after an unconfirmed
// change. Each value is an encoded Annotation, or nil.
type UnconfirmedAnnotation struct {
	Name string `json:"owner"`
	Type Type   `json:"type"`
	Was  []byte `json:"was,omitempty"`
	Is   []byte `json:"is,omitempty"`
}

// UnconfirmedSetting holds a zone setting before and after an unconfirmed change. nil means unset.
type UnconfirmedSetting struct {
	Number ZoneSetting `json:"number"`
	Was    []byte      `json:"was,omitempty"`
	Is     []byte      `json:"is,omitempty"`
}

// Encode is the inverse of DecodeUnconfirmed.
func (u *Unconfirmed) Encode() []byte {
	b, _ := json.Marshal(u) // cannot fail
	return b
}

// DecodeUnconfirmed decodes the value of a setting from SettingUnconfirmed on.
func DecodeUnconfirmed(value []byte) (u Unconfirmed, err error) {
	if err = json.Unmarshal(value, &u); err != nil {
		err = fmt.Errorf("decode unconfirmed change: %w", err)
	}
	return u, err
}

// UnconfirmedID returns the short ID that users see for an unconfirmed change.
func UnconfirmedID(id RequestID) string { return hex.EncodeToString(id[:unconfirmedIDLen/2]) }

const unconfirmedIDLen = 8

func isUnconfirmedID(s string) bool {
	return len(s) == unconfirmedIDLen && strings.Trim(s, "0123456789abcdef") == ""
}

// Confirm returns the marker that undoes a change unless it is confirmed in time.
func Confirm(within time.Duration) Op {
	return Op{Kind: OpConfirm, Name: Root, TTL: uint32(within / time.Second)}
}

// ConfirmWithin returns the number of seconds within which c must be confirmed, or 0 if it needs no
// confirmation.
func (c *Change) ConfirmWithin() uint32 {
	if op := c.marker(OpConfirm); op != nil {
		return op.TTL
	}
	return 0
}

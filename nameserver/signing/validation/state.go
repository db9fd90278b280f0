package validation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// state is the value of record.ZoneValidated: the results for the served version of a zone and for
// a refused one. Times are Unix seconds.
type state struct {
	Serial     uint32   `json:"serial"`               // of the served version
	Validated  bool     `json:"validated,omitempty"`  // the served version was validated
	Problem    string   `json:"problem,omitempty"`    // its first error
	Unverified bool     `json:"unverified,omitempty"` // it has a key whose signatures cannot be verified
	Expires    int64    `json:"expires,omitempty"`    // none of its RRsets loses its last signature before
	DS         [][]byte `json:"ds,omitempty"`         // usable DS rdata in the parent zone
	DSAt       int64    `json:"ds_at,omitempty"`      // when DS was determined; 0: it is unknown
	Refused    *refusal `json:"refused,omitempty"`
}

// isValid reports whether the version is known to have no errors at the time now.
func (s *state) isValid(now time.Time) bool {
	return s.Validated && s.Problem == "" && s.Expires >= now.Unix()
}

// hasSameDS reports whether two states are based on the same knowledge of the parent zone.
func (s *state) hasSameDS(other *state) bool {
	return (s.DSAt == 0) == (other.DSAt == 0) && slices.EqualFunc(s.DS, other.DS, bytes.Equal)
}

// stateOf returns the state of a zone. It is empty if the zone was changed without validation.
func stateOf(view zoneSettings, zone record.Zone) state {
	var s state
	if json.Unmarshal(view.ZoneSetting(zone.Apex, record.ZoneValidated), &s) != nil || s.Serial != zone.Serial {
		return state{Serial: zone.Serial}
	}
	return s
}

// op returns the op that stores s.
func (s *state) op(apex record.Name) record.Op {
	value, _ := json.Marshal(s) // cannot fail
	return record.SetZoneSettingOp(apex, record.ZoneValidated, value)
}

// describeRefusal returns the reason for the refusal and its consequences.
func (s *state) describeRefusal(apex record.Name, now time.Time) string {
	text := fmt.Sprintf("serial %d of %v failed DNSSEC validation: %s", s.Refused.Serial, apex, s.Refused.Problem)
	switch expires := time.Unix(s.Expires, 0).UTC(); {
	case s.Expires == 0:
		return text + "; the zone is unchanged"
	case expires.Before(now):
		return fmt.Sprintf("%s; serial %d is still served, but its signatures expired %s", text, s.Serial, expires.Format(time.RFC3339))
	default:
		return fmt.Sprintf("%s; serial %d is still served, and its signatures are valid until %s",
			text, s.Serial, expires.Format(time.RFC3339))
	}
}

// firstExpiration returns the Unix time at which the first RRset of a zone loses its last
// signature, or 0 if the zone has no signatures.
func firstExpiration(view *store.View, zone record.Zone, now time.Time) (first int64) {
	view.EachSet(zone.ID, func(_ []byte, _ record.Type, set record.Set) bool {
		var last int64
		for it := set.Sigs(); it.Next(); {
			if sig, ok := record.ParseRRSIG(it.RData()); ok {
				last = max(last, record.SignatureTime(sig.Expiration, now).Unix())
			}
		}
		first = earliest(first, last)
		return true
	})
	return first
}

// earliest returns the earlier of two times, where 0 means never.
func earliest(a, b int64) int64 {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}

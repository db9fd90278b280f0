package validation

import (
	"fmt"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Policy is the value of record.ZoneValidation. A value of a later release counts as Enforce.
type Policy string

// The policies. Their values are stored.
const (
	Off            Policy = ""
	Log            Policy = record.ValidationLog
	Enforce        Policy = "enforce"
	AcceptOnExpiry Policy = "enforce,on-expiry=accept"
)

// Default is the policy of a signed primary zone without the setting (default_policy.go). It is never stored.
const Default Policy = "default"

// PolicyHelp describes the text of a Policy.
const PolicyHelp = "validates new versions of a zone that another server signs: log reports errors; " +
	"enforce also keeps the last valid version; enforce,on-expiry=accept keeps it only until an hour before its signatures expire; " +
	"off keeps the last valid version of a signed primary zone, and does not validate secondary zones"

// acceptBefore is the time before the served signatures expire from which AcceptOnExpiry accepts
// any version. It allows for several refreshes, and for transfers to secondaries.
const acceptBefore = time.Hour

// ParsePolicy parses the text of a Policy.
func ParsePolicy(text string) (Policy, error) {
	switch p := Policy(text); p {
	case "off":
		return Off, nil
	case "enforce,on-expiry=keep":
		return Enforce, nil
	case Log, Enforce, AcceptOnExpiry:
		return p, nil
	}
	return Off, fmt.Errorf("invalid value %.60q; valid values: off, log, enforce, enforce,on-expiry=accept", text)
}

// zoneSettings is a store.View or a store.Preview.
type zoneSettings interface {
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
}

// policyOf returns the stored policy of a zone. It is Off while the cluster signs the zone, since
// the signer validates it.
func policyOf(view zoneSettings, apex record.Name) Policy {
	p := Policy(view.ZoneSetting(apex, record.ZoneValidation))
	if p == Off || view.ZoneSetting(apex, record.ZoneDNSSEC) != nil {
		return Off
	}
	return p
}

// refuses reports whether an invalid version is refused, given the Unix time at which the served
// signatures expire, or 0 if there are none.
func (p Policy) refuses(expires int64, now time.Time) bool {
	if p == AcceptOnExpiry && expires != 0 {
		return now.Add(acceptBefore).Unix() < expires
	}
	return p != Off && p != Log
}

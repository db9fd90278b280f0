package record

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// A decoded reason has the message of the original one.
func TestReasonRoundTrip(t *testing.T) {
	zone := MustName("example.org")
	long := Name(strings.Repeat("\x30"+strings.Repeat("a", 48), 5) + "\x00")
	for _, tt := range []struct {
		reason *Reason
		want   string // empty: the message of reason
	}{
		{NewReason(ReasonNoZone, zone), ""},
		{NewReason(ReasonBadMarker, OpConfirm), ""},
		{NewReason(ReasonSetRecords, zone, TypeHTTPS, 1001, 1000), ""},
		{NewReason(ReasonUnconfirmedTime, 36*time.Hour), ""},
		{NewReason(ReasonNoLoad, LoadID{1, 200}, 64), ""},
		{NewReason(ReasonBadDisabled, zone, TypeA, CheckRData(TypeA, []byte{1})), ""},
		{NewReason(ReasonBadDisabled, zone, TypeA, errors.New("text")), "cannot disable records of example.org. A: ..."},
		{NewReason(ReasonNotInZone, long, long), "cannot change " + long.String() + ": the name is not in zone ..."},
		{NewReason(ReasonCatalogRole, strings.Repeat("x", 500), "a", "b"), ""},
	} {
		encoded := EncodeReason(tt.reason)
		if tt.want == "" {
			tt.want = tt.reason.Error()
		}
		if got := decodeReason(encoded).Error(); got != tt.want || len(encoded) > MaxReason {
			t.Errorf("%d bytes: %s, want %s", len(encoded), got, tt.want)
		}
	}
}

// Reasons of newer releases are shown by their cause and arguments.
func TestUnknownReasonIsShown(t *testing.T) {
	code := EncodeReason(NewReason(60000, MustName("example.org"), 5))
	res := FormatReasons([]Result{{Status: Refused, Cause: CauseGuard, Coded: code, Outcomes: []OpOutcome{{Coded: code}}}})[0]
	if want := "refused because of a guard of the zone: reason 60000 of a newer release, about [example.org. 5]"; res.Reason != want {
		t.Errorf("%s, want %s", res.Reason, want)
	}
	if want := "reason 60000 of a newer release, about [example.org. 5]"; res.Outcomes[0].Reason != want {
		t.Errorf("%+v, want %s", res, want)
	}
}

// Any bytes have a message.
func FuzzDecodeReason(f *testing.F) {
	f.Add(EncodeReason(NewReason(ReasonBadDisabled, Root, TypeA, NewReason(ReasonNoZone, Root))))
	f.Fuzz(func(t *testing.T, encoded string) {
		if formatCoded(CauseRule, encoded) == "" {
			t.Errorf("%x has no message", encoded)
		}
	})
}

// A reason that two subjects list leaves a gap at the end.
func TestEachReasonHasOneText(t *testing.T) {
	for n := 1; n < len(reasons); n++ {
		if reasons[n].text == "" {
			t.Errorf("reason %d has no text", n)
		}
	}
}

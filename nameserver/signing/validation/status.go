package validation

import (
	"fmt"
	"iter"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zoneindex"
)

// failedZone is a zone whose served or latest version is invalid.
type failedZone struct {
	apex record.Name
	state
}

// failedZones returns the failed zones, and those with unverified signatures, if this node is the
// leader.
func (v *Validator) failedZones() (failed []failedZone, unverified []record.Name) {
	if !v.options.Leading() {
		return nil, nil
	}
	view := v.options.View()
	defer view.Close()
	if v.isUnused(view) {
		return nil, nil
	}

	examine := func(zone record.Zone) (failedZone, bool) {
		z := failedZone{zone.Apex, stateOf(view, zone)}
		return z, policyOf(view, zone.Apex) != Off && (z.hasFailed() || z.Unverified)
	}
	for _, z := range v.reported.Search(view, zoneindex.Query[failedZone]{Setting: record.ZoneValidated, Examine: examine}) {
		if z.hasFailed() {
			failed = append(failed, z)
		} else {
			unverified = append(unverified, z.apex)
		}
	}
	return failed, unverified
}

func (s *state) hasFailed() bool { return s.Refused != nil || s.Problem != "" }

// Follow releases the view that Findings and Stats have last read. Call it every few seconds.
func (v *Validator) Follow(view *store.View) { v.reported.Follow(view) }

// maxFindings limits the zones that Findings lists.
const maxFindings = 10

// Findings describes the first zones that failed validation. Only the leader reports them.
func (v *Validator) Findings() (list []signer.Finding) {
	zones, unverified := v.failedZones()
	list = describeFailures(zones[:min(len(zones), maxFindings)])
	if more := len(zones) - maxFindings; more > 0 {
		list = append(list, signer.Finding{
			Zone: zones[maxFindings].apex.String(),
			Text: fmt.Sprintf("%d more zones failed DNSSEC validation; the log names them", more),
		})
	}
	if len(unverified) > 0 {
		names := unverified[0].String()
		if len(unverified) > 1 {
			names = fmt.Sprintf("%s and %d more zones", names, len(unverified)-1)
		}
		list = append(list, describeUnverified(unverified[0], names))
	}
	return list
}

// AllFindings is like Findings, but describes every zone.
func (v *Validator) AllFindings() []signer.Finding {
	zones, unverified := v.failedZones()
	list := describeFailures(zones)
	for _, apex := range unverified {
		list = append(list, describeUnverified(apex, apex.String()))
	}
	return list
}

func describeFailures(zones []failedZone) (list []signer.Finding) {
	for _, z := range zones {
		add := func(format string, args ...any) {
			list = append(list, signer.Finding{Zone: z.apex.String(), Text: fmt.Sprintf(format, args...)})
		}

		if z.Problem != "" {
			add("serial %d of %v is served although it failed DNSSEC validation: %s; correct the zone at its signer",
				z.Serial, z.apex, z.Problem)
		}
		if z.Refused != nil {
			add("new versions are refused since %s: %s; correct the zone at its signer",
				time.Unix(z.Refused.Since, 0).UTC().Format(time.RFC3339), z.describeRefusal(z.apex, time.Now()))
			list[len(list)-1].Refused = true
		}
	}
	return list
}

// describeUnverified returns the finding about a zone that cannot be validated. names may include further ones.
func describeUnverified(apex record.Name, names string) signer.Finding {
	return signer.Finding{
		Zone: apex.String(), Unverified: true,
		Text: "DNSSEC validation cannot detect wrong signatures in " + names +
			": a key has an unsupported algorithm or size, such as DSA or GOST; " +
			"change the algorithm at the signer, or set dnssec-validation=off",
	}
}

// Expirations returns each zone whose latest version was refused, with the first expiration of a served signature.
func (v *Validator) Expirations() iter.Seq2[record.Name, time.Time] {
	return func(yield func(record.Name, time.Time) bool) {
		zones, _ := v.failedZones()
		for _, z := range zones {
			if z.Refused != nil && z.Expires != 0 && !yield(z.apex, time.Unix(z.Expires, 0)) {
				return
			}
		}
	}
}

// Stats are statistics of a Validator. The numbers of zones and Expires are only set on the leader.
type Stats struct {
	RefusedZones int       // zones whose latest version was refused
	InvalidZones int       // zones whose served version is invalid
	Expires      time.Time // first expiration of a served signature in the refused zones; zero: none

	Valid, Invalid uint64 // versions validated since the start
	Unverified     uint64 // further ones without errors, but with a key whose signatures cannot be verified
	Signatures     uint64 // signatures verified since the start
	Took           time.Duration

	ExpiringZone record.Name // the zone of Expires
}

// Stats returns the current statistics.
func (v *Validator) Stats() Stats {
	s := Stats{
		Valid:      v.valid.Load(),
		Invalid:    v.invalid.Load(),
		Unverified: v.unverifiable.Load(),
		Signatures: v.signatures.Load(),
		Took:       time.Duration(v.nanoseconds.Load()),
	}
	var expires int64
	zones, _ := v.failedZones()
	for _, z := range zones {
		if z.Problem != "" {
			s.InvalidZones++
		}
		if z.Refused != nil {
			s.RefusedZones++
			expires = earliest(expires, z.Expires)
			if expires == z.Expires {
				s.ExpiringZone = z.apex
			}
		}
	}
	if expires != 0 {
		s.Expires = time.Unix(expires, 0)
	}
	return s
}

package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// maxFocusedRRsets is the maximum number of RRsets that are read for a change, or for one name.
const maxFocusedRRsets = 10_000

// Signatures expire soon in the last tenth of their validity, which is after signers renew them by
// default. These are the limits of that time, unless it would exceed half of the validity.
const minExpiryNotice, maxExpiryNotice = 6 * time.Hour, 72 * time.Hour

// maxMailNames is the maximum number of names with mail policies that a survey lists.
const maxMailNames = 1000

// survey contains the results of one pass over the RRsets of a zone (survey_pass.go), for several checks.
type survey struct {
	rrsets    int // number of those that were read
	isPartial bool

	hidden      itemList
	firstCut    record.Name // that hides the first of them
	mayListGlue bool        // hidden has addresses that a delegation outside the focus may use

	mailNames []record.Name // the first names that may have mail policies

	weakDS      itemList
	firstWeakDS record.Name

	weakSigned record.Name // the first name with a weak signature
	weakName   string      // of its algorithm

	expiring record.RRset // the RRset whose signatures expire first, if that is soon; without data
	expires  time.Time
	recheck  time.Time // when time alone changes the survey; zero: never
}

// hiddenSet is an RRset at or below a cut.
type hiddenSet struct {
	cut, name record.Name
	t         record.Type
}

// contents returns the survey of the zone or of its focus.
func (e *examination) contents() *survey {
	if e.survey == nil {
		e.survey = e.runSurvey(nil).survey
	}
	return e.survey
}

func isAddress(t record.Type) bool {
	return t == record.TypeA || t == record.TypeAAAA || t.IsAddressSource()
}

// typesInViews returns the types of the records in an RRset of type record.TypeView, except in some views.
func typesInViews(set *record.RRset, except []string) (types []record.Type) {
	for _, data := range set.Data {
		inView, _ := record.SplitInView(data)
		isRecord := inView.Type != record.Nothing && !slices.Contains(except, inView.View)
		if isRecord && !slices.Contains(types, inView.Type) {
			types = append(types, inView.Type)
		}
	}
	return types
}

// mayHaveMailPolicy reports whether findMailMistakes may object to an RRset.
func mayHaveMailPolicy(set *record.RRset) bool {
	if set.Type == record.TypeView {
		return slices.Contains(typesInViews(set, nil), record.TypeTXT)
	}
	if set.Type == record.TypeMX { // a null MX is a mail policy, too
		return slices.ContainsFunc(set.Data, zonefile.IsNullMX)
	}
	return set.Type == record.TypeTXT && slices.ContainsFunc(set.Data, func(data []byte) bool { return mayConcernMail(set.Name, data) })
}

// childZoneOf returns the apex of the highest zone below the examined one that contains a name, or "".
func (e *examination) childZoneOf(name record.Name) (apex record.Name) {
	// Unlike ZoneOf, this lookup does not allocate.
	e.buf = name.AppendKey(e.buf[:0])
	if ref, _ := e.view.Zone(e.buf); ref.KeyLen <= len(e.key) {
		return ""
	}

	for {
		zone, ok := e.view.ZoneOf(name)
		if !ok || len(zone.Apex) <= len(e.zone.Apex) {
			return apex
		}
		apex = zone.Apex
		name = apex.Parent()
	}
}

// cutAbove returns the highest child zone, delegation or DNAME record that hides a name, or "".
func (e *examination) cutAbove(name record.Name) (cut record.Name) {
	cut = e.childZoneOf(name)
	isHigher := func(at record.Name) bool { return cut == "" || len(at) < len(cut) }

	key := e.buf // childZoneOf has left the key of the name there
	for at := name; len(at) > len(e.zone.Apex); at = at.Parent() {
		if isHigher(at) && e.view.Get(e.zone.ID, key, record.TypeNS) != nil {
			cut = at
		}

		key = record.ParentKey(key)
		if isHigher(at.Parent()) && e.view.Get(e.zone.ID, key, record.TypeDNAME) != nil {
			cut = at.Parent()
		}
	}
	return cut
}

// viewCutAbove returns NAME@VIEW for a cut of a view that hides a name, above its default cut if it has one, or "".
func (e *examination) viewCutAbove(name, defaultCut record.Name) string {
	for at := name; len(at) > len(e.zone.Apex); at = at.Parent() {
		for _, cut := range []record.RRset{{Name: at, Type: record.TypeNS}, {Name: at.Parent(), Type: record.TypeDNAME}} {
			for _, data := range draft.RRsetIn(e.view, e.zone.ID, cut.Name, record.TypeView).Data {
				if r, _ := record.SplitInView(data); r.Type == cut.Type && (defaultCut == "" || len(cut.Name) < len(defaultCut)) {
					return cut.Name.WithoutDot() + "@" + r.View
				}
			}
		}
	}
	return ""
}

func (s *survey) addHidden(set hiddenSet) {
	if s.hidden.total == 0 {
		s.firstCut = set.cut
	}
	s.hidden.addLazily(func() string { return set.name.WithoutDot() + " " + zonefile.TypeString(set.t) })
}

func (s *survey) hiddenText() string {
	if s.isPartial {
		return s.hidden.join(", ") + " at least"
	}
	return s.hidden.join(", ")
}

func (s *survey) hiddenVerb() string {
	if s.hidden.total == 1 {
		return "is"
	}
	return "are"
}

func findHiddenRecords(e *examination) {
	if !e.isEditedHere() || e.contents().hidden.total == 0 {
		return
	}
	s := e.contents()
	cause := fmt.Sprintf("%s %s hidden by a delegation, a child zone or a DNAME record, first at %s",
		s.hiddenText(), s.hiddenVerb(), s.firstCut.WithoutDot())
	if e.isRestricted {
		e.report(s.firstCut, fmt.Sprintf("existing records at or below %s are hidden", s.firstCut.WithoutDot()), "")
		return
	}
	e.report(s.firstCut, cause, editFix("move or remove them", e.zone.Apex))
}

// findHiddenBehindCut is silent if it cannot tell hidden addresses from glue, as in a large zone. The
// cut is not new, so an address behind it is probably meant as glue.
func findHiddenBehindCut(e *examination) {
	switch {
	case e.isRestricted:
		findHiddenWrite(e)
	case e.isEditedHere() && !e.contents().mayListGlue:
		findHiddenRecords(e)
	}
}

func findHiddenGuards(e *examination) {
	value := e.view.ZoneSetting(e.zone.Apex, record.ZoneGuard)
	if value == nil || e.isRestricted {
		return
	}

	guard, _ := record.DecodeGuard(value) // it was checked when it was set
	for _, r := range guard.Keeps {
		name := r.Under(e.zone.Apex)
		cut := e.cutAbove(name)

		exists := func(t record.Type) bool { return e.get(name, t) != nil }
		isInDelegation := func(t record.Type) bool {
			isGlue := (t == record.TypeA || t == record.TypeAAAA) && slices.ContainsFunc(e.servers(cut), name.Equal)
			isAtCut := (t == record.TypeNS || t == record.TypeDS) && cut.Equal(name)
			return exists(t) && (isGlue || isAtCut)
		}

		var hider string
		if cut == "" || slices.ContainsFunc(r.Types, isInDelegation) {
			hider = e.viewCutAbove(name, cut)
		} else {
			hider = cut.WithoutDot()
		}
		if hider != "" && slices.ContainsFunc(r.Types, exists) {
			e.report(name, fmt.Sprintf("the guard %q of %s has no effect, since %s hides the record", r.Text, e.zone.Apex, hider),
				"remove that delegation or zone, or change the guard with "+suggest.Command("eider zone set %v guard=GUARDS", e.zone.Apex))
		}

		// Guards do not stop the updates of generated addresses.
		isMissingAddress := slices.ContainsFunc(r.Types, record.Type.Address) && !slices.ContainsFunc(r.Types, exists)
		if isMissingAddress && hasAddressSource(e.view, name) {
			e.report(name, fmt.Sprintf("the guard %q of %s is not met, since a POOL or ALIAS has removed the record", r.Text, e.zone.Apex),
				"correct that record, which "+suggest.Command("eider record show %v", name)+" shows")
		}
	}
}

// weakAlgorithms and weakDigests have the hash functions that RFC 9905 and RFC 9906 retire, by number.
var (
	weakAlgorithms = [256]string{3: "SHA-1", 5: "SHA-1", 6: "SHA-1", 7: "SHA-1", 12: "GOST"}
	weakDigests    = [256]string{1: "SHA-1", 3: "GOST"}
)

func isWeakDS(ds []byte) bool { return len(ds) > 3 && weakAlgorithms[ds[2]]+weakDigests[ds[3]] != "" }

// surveyDNSSEC checks the DS records and the signatures of an RRset (RFC 4034 sections 3.1 and 5.1).
func (p *surveyPass) surveyDNSSEC(set *record.RRset) {
	s := p.survey
	now := p.e.now
	if set.Type == record.TypeDS && slices.ContainsFunc(set.Data, isWeakDS) {
		if s.weakDS.total == 0 {
			s.firstWeakDS = set.Name
		}
		s.weakDS.addLazily(func() string { return set.Name.WithoutDot() })
	}

	var expires time.Time // of the last signature, since resolvers need only one
	var validity time.Duration
	for _, rdata := range set.Sigs {
		sig, ok := record.ParseRRSIG(rdata)
		if !ok || len(set.Data) == 0 {
			continue
		}
		if weakAlgorithms[sig.Algorithm] != "" && s.weakSigned == "" {
			s.weakSigned = set.Name
			s.weakName = weakAlgorithms[sig.Algorithm]
		}

		if at := record.SignatureTime(sig.Expiration, now); at.After(expires) {
			expires = at
			validity = time.Duration(sig.Expiration-sig.Inception) * time.Second
		}
	}

	if p.isSignedElsewhere && !expires.IsZero() {
		p.noteExpiration(set, expires, validity)
	}
}

// noteExpiration records an RRset if its signatures expire soon and before those of all others so
// far. It also schedules the next check: for the start of the notice period, or for the expiration.
func (p *surveyPass) noteExpiration(set *record.RRset, expires time.Time, validity time.Duration) {
	s := p.survey
	now := p.e.now

	next := expires.Add(-min(max(validity/10, minExpiryNotice), maxExpiryNotice, validity/2))
	if !next.After(now) {
		next = expires
		if s.expires.IsZero() || expires.Before(s.expires) {
			s.expiring = record.RRset{Name: set.Name, Type: set.Type}
			s.expires = expires
		}
	}

	if next.After(now) && (s.recheck.IsZero() || next.Before(s.recheck)) {
		s.recheck = next
	}
}

func findExpiringSignatures(e *examination) {
	if e.atApex(record.TypeDNSKEY) == nil || e.hasSetting(record.ZoneDNSSEC) || e.contents().expires.IsZero() {
		return
	}
	s := e.contents()
	verb := "expire"
	if !s.expires.After(e.now) {
		verb = "have expired"
	}
	fix := "sign the zone again, and load it with " + suggest.Command("eider zone replace %v FILE", e.zone.Apex)
	if e.hasSetting(record.ZoneSecondary) {
		fix = "check its signer and its primaries, and transfer it with " + suggest.Command("eider zone refresh %v", e.zone.Apex)
	}
	e.report(s.expiring.Name, fmt.Sprintf("signatures of zone %s, which another server signs, %s %s, first that of %s %s",
		e.zone.Apex, verb, s.expires.UTC().Format(time.RFC3339), s.expiring.Name.WithoutDot(), zonefile.TypeString(s.expiring.Type)), fix)
}

func findWeakSignatures(e *examination) {
	if e.atApex(record.TypeDNSKEY) == nil || e.contents().weakSigned == "" {
		return
	}
	s := e.contents()
	e.report(s.weakSigned, fmt.Sprintf("zone %s is signed with %s, which resolvers may treat as unsigned (RFC 9905 and RFC 9906)",
		e.zone.Apex, s.weakName), "change the algorithm at its signer, for example to ECDSAP256SHA256")
}

func findWeakDS(e *examination) {
	if !e.isEditedHere() || e.contents().weakDS.total == 0 {
		return
	}
	s := e.contents()
	e.report(s.firstWeakDS,
		fmt.Sprintf("DS records of %s use SHA-1 or GOST, which resolvers may ignore (RFC 9905 and RFC 9906)", s.weakDS.join(", ")),
		editFix("replace them by those of a current algorithm and SHA-256", e.zone.Apex))
}

package diagnose

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file applies the checks of package zonefile to stored zones. The finding of a change has the
// text that a dry run has for the same mistake, by which the dry run lists it only once.

// maxRecordFindings is the maximum number of findings that one of these checks reports for a zone.
const maxRecordFindings = 20

// fromContent returns the row of checks for the results of zonefile.ContentFindings with a code.
func fromContent(code string, causedBy trigger) check {
	find := func(e *examination) {
		// The findings name other records.
		if e.isRestricted || !e.isEditedHere() {
			return
		}

		count := 0
		for _, f := range e.contentFindings() {
			if f.Code == code && count < maxRecordFindings {
				count++
				e.report(f.Name, f.What, "")
			}
		}
	}
	return check{code: code, places: inZone, find: find, trigger: causedBy}
}

// contentFindings checks the zone, or the records at the focus with their targets. It skips large
// zones, since package zonefile copies all records.
func (e *examination) contentFindings() []zonefile.Finding {
	if e.content != nil {
		return *e.content
	}
	e.content = new([]zonefile.Finding)

	if e.focus != "" {
		found := zonefile.ContentFindings(e.zone.Apex, slices.Values(e.focusWithTargets()))
		// The targets of the other names are missing, which would seem to be mistakes.
		*e.content = slices.DeleteFunc(found, func(f zonefile.Finding) bool { return !f.Name.Equal(e.focus) })
		return *e.content
	}

	if e.isTooLargeForChange() || e.contents().rrsets > maxFocusedRRsets {
		return nil
	}

	*e.content = zonefile.ContentFindings(e.zone.Apex, slices.Values(slices.Collect(e.view.RRsets(e.zone.ID, ""))))
	return *e.content
}

// hostTypes are the types whose targets must have addresses (RFC 2181 section 10.3, RFC 2782).
var hostTypes = []record.Type{record.TypeNS, record.TypeMX, record.TypeSRV}

// focusWithTargets returns the RRsets of hostTypes at the focus, and the CNAME records of their targets.
func (e *examination) focusWithTargets() (sets []record.RRset) {
	for _, t := range hostTypes {
		stored := e.get(e.focus, t)
		if stored == nil {
			continue
		}

		set := stored.RRset(e.focus, t)
		sets = append(sets, set)
		for _, data := range set.Data {
			sets = append(sets, e.aliasesAmong(zonefile.Targets(t, data))...)
		}
	}

	isAlias := func(set record.RRset) bool { return set.Type == record.TypeCNAME }
	if !slices.ContainsFunc(sets, isAlias) {
		return nil
	}
	return sets
}

func (e *examination) aliasesAmong(names []record.Name) (sets []record.RRset) {
	for _, name := range names {
		if alias := e.get(name, record.TypeCNAME); alias != nil {
			sets = append(sets, alias.RRset(name, record.TypeCNAME))
		}
	}
	return sets
}

// addsAliasTarget ignores the load of a new zone, whose file was checked. Other loads may stand for a
// large change. For a new CNAME record, it checks only the apex: other records with that target could
// only be found by reading the zone.
func addsAliasTarget(e *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() {
		return reloadsZone(e, op)
	}
	if op.Type == record.TypeCNAME {
		return e.opZone, e.start(e.opZone, "") && e.isTargetOfApex(op.Name)
	}
	if !slices.Contains(hostTypes, op.Type) || e.opZone == "" {
		return "", false
	}

	isInZone := func(target record.Name) bool { return target.In(e.opZone) }
	return op.Name, slices.ContainsFunc(op.Data, func(data []byte) bool {
		return slices.ContainsFunc(zonefile.Targets(op.Type, data), isInZone)
	})
}

func (e *examination) isTargetOfApex(name record.Name) bool {
	for _, t := range hostTypes {
		set := e.atApex(t)
		if set == nil {
			continue
		}

		for it := set.Data(); it.Next(); {
			if slices.ContainsFunc(zonefile.Targets(t, it.RData()), name.Equal) {
				return true
			}
		}
	}
	return false
}

// addsMailRecord reports whether an op may add a mistake that findMailMistakes reports.
func addsMailRecord(e *examination, op *record.Op) (record.Name, bool) {
	if op.Type != record.TypeMX || !op.WritesRecords() {
		return addsText(e, op)
	}
	if slices.ContainsFunc(op.Data, zonefile.IsNullMX) {
		return op.Name, true
	}

	stored := e.storedAtOwner(op, record.TypeMX)
	return op.Name, stored != nil && stored.Count() == 1 && zonefile.IsNullMX(stored.RRset(op.Name, record.TypeMX).Data[0])
}

// addsText reports whether an op may add TXT records that mail servers use.
func addsText(_ *examination, op *record.Op) (record.Name, bool) {
	mayBeText := op.Type == record.TypeTXT || op.Type == record.TypeView
	if !op.WritesRecords() || !mayBeText {
		return "", replacesZone(op)
	}

	return op.Name, slices.ContainsFunc(op.Data, func(data []byte) bool {
		t := op.Type
		if inView, ok := record.SplitInView(data); ok && t == record.TypeView {
			t = inView.Type
			data = inView.RData
		}
		if !mayConcernMail(op.Name, data) {
			return false
		}
		return zonefile.IsMailPolicy(op.Name, t, data) || zonefile.MailWarning(op.Name, t, data) != ""
	})
}

// mayConcernMail is false only for TXT rdata that the checks of mail records ignore. Unlike those, it
// does not allocate for a text of ordinary length.
func mayConcernMail(owner record.Name, data []byte) bool {
	mayBeMailName := strings.Contains(string(owner), "_d") || strings.Contains(string(owner), "_D") // _dmarc or _domainkey
	if mayBeMailName {
		return true
	}

	text := make([]byte, 0, 512)
	for ; len(data) > 0 && len(data) > int(data[0]); data = data[1+int(data[0]):] {
		text = append(text, data[1:1+int(data[0])]...)
	}

	tag, _, hasTag := bytes.Cut(text, []byte("="))
	hasVersion := hasTag && bytes.EqualFold(bytes.TrimSpace(tag), []byte("v"))
	return hasVersion || bytes.Contains(text, []byte("PRIVATE KEY"))
}

// mailCheck returns the problems of the mail records in an RRset.
type mailCheck func(owner record.Name, t record.Type, records [][]byte) []string

func allMailWarnings(owner record.Name, t record.Type, records [][]byte) []string {
	return append(zonefile.SenderWarnings(owner, t, records), zonefile.DeliveryWarnings(owner, t, records)...)
}

// findMailMistakes returns the function that checks the mail policies and MX records of the zone, or those
// at the focus.
func findMailMistakes(check mailCheck) func(*examination) {
	return func(e *examination) {
		switch {
		case !e.isEditedHere():
		case e.focus == "":
			e.reportMailMistakesOfZone(check)
		default:
			for _, text := range slices.Concat(e.mailMistakesAt(check, e.focus), e.nullMXMistakesAt(check, e.focus)) {
				e.report(e.focus, text, "")
			}
		}
	}
}

func (e *examination) reportMailMistakesOfZone(check mailCheck) {
	count := 0
	for name := range e.namesWithMailPolicy {
		for _, text := range e.mailMistakesAt(check, name) {
			e.report(name, name.WithoutDot()+" TXT: "+text, "")
			count++
		}
		for _, text := range e.nullMXMistakesAt(check, name) {
			e.report(name, name.WithoutDot()+" MX: "+text, "")
			count++
		}
		if count >= maxRecordFindings {
			return
		}
	}
}

// namesWithMailPolicy iterates over the names that may have mail policies, also in views. For a
// change of a large zone, the survey covers only the apex.
func (e *examination) namesWithMailPolicy(yield func(record.Name) bool) {
	listed := e.contents().mailNames
	for _, name := range listed {
		if !yield(name) {
			return
		}
	}
	if len(listed) < maxMailNames {
		return
	}

	last := listed[len(listed)-1]
	for set := range e.view.RRsets(e.zone.ID, last) {
		if !mayHaveMailPolicy(&set) || set.Name.Equal(last) {
			continue
		}

		last = set.Name.Lower()
		if !yield(last) {
			return
		}
	}
}

// mailMistakesAt checks the TXT records of a name, also those of views.
func (e *examination) mailMistakesAt(check mailCheck, name record.Name) (mistakes []string) {
	if set := e.get(name, record.TypeTXT); set != nil {
		mistakes = check.appendMistakes(mistakes, name, record.TypeTXT, set.RRset(name, record.TypeTXT).Data)
	}

	inViews := draft.RRsetIn(e.view, e.zone.ID, name, record.TypeView)
	return check.appendMistakes(mistakes, name, record.TypeView, inViews.Data)
}

// nullMXMistakesAt checks the MX records of a name.
func (e *examination) nullMXMistakesAt(check mailCheck, name record.Name) []string {
	return check.appendMistakes(nil, name, record.TypeMX, draft.RRsetIn(e.view, e.zone.ID, name, record.TypeMX).Data)
}

// appendMistakes appends the mistakes of an RRset that the list lacks. The records of each view
// form an RRset of their own.
func (check mailCheck) appendMistakes(mistakes []string, name record.Name, t record.Type, records [][]byte) []string {
	if t != record.TypeView {
		for _, text := range check(name, t, records) {
			if !slices.Contains(mistakes, text) {
				mistakes = append(mistakes, text)
			}
		}
		return mistakes
	}

	byView := map[string][][]byte{}
	for _, data := range records {
		if inView, _ := record.SplitInView(data); inView.Type == record.TypeTXT {
			byView[inView.View] = append(byView[inView.View], inView.RData)
		}
	}
	for _, view := range slices.Sorted(maps.Keys(byView)) {
		mistakes = check.appendMistakes(mistakes, name, record.TypeTXT, byView[view])
	}
	return mistakes
}

package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// Finding is something that is wrong with a zone.
type Finding struct {
	Code     string `json:"code"`     // never changes
	Severity string `json:"severity"` // critical, warning or notice
	Zone     string `json:"zone"`     // that needs the action
	Subject  string `json:"subject"`  // the affected name
	Cause    string `json:"cause"`
	Fix      string `json:"fix,omitempty"` // may end with a command

	check *check
	apex  record.Name
	name  record.Name // of Subject
}

// String returns the cause and the fix.
func (f Finding) String() string { return strings.TrimSuffix(f.Cause+": "+f.Fix, ": ") }

// IsNotice reports whether the finding may be intended, and must not change an exit status.
func (f Finding) IsNotice() bool { return f.Severity == notice }

const notice, warning, critical = "notice", "warning", "critical"

// Place is a set of the places that show a finding.
type Place uint8

// The places for what holds now.
const (
	InZone   Place = 1 << iota // `zone show`
	InSetup                    // the steps that remain before resolvers find a zone
	InHealth                   // `cluster health` and the web interface
	InFile                     // `zone check`; package zonefile has the mistakes that have a line
)

// placeSet contains the places of a check, and how a change reports it.
type placeSet uint16

const inZone, inSetup, inHealth, inFile = placeSet(InZone), placeSet(InSetup), placeSet(InHealth), placeSet(InFile)

const (
	inEachResult placeSet = inFile << (iota + 1) // the result of every change of the zone, while it holds

	asNote    // never among the warnings of a response, but in the note of its result
	asLast    // with asNote: a note has only the first such finding, after all others
	asWarning // only for callers that collect warnings, and only caused by ops on whole zones
	inLoads   // a load of an existing zone triggers it for each changed RRset, like the checks ofRecords
	inParent  // a change of a zone causes it in the parent zone; the focus is the changed zone

	ofRecords    // the check judges an addition, and runs for each op that triggers it
	oncePerRRset // with ofRecords: it runs only for the first such op of an RRset
	beforeOp     // with ofRecords: it needs the state that the op replaces
	byParser     // with ofRecords: the parser of input lines has reported it

	ifUnchanged // a change without effect reports it, too
)

// check decides one kind of finding.
type check struct {
	code     string
	severity string // empty: notice
	places   placeSet
	find     func(*examination)
	trigger  trigger // nil: no op is examined for it
}

// trigger reports whether an op can cause a finding, and at which name; "" is the whole zone.
type trigger func(*examination, *record.Op) (focus record.Name, ok bool)

// cutCheck is the row of checks that ExamineCut runs.
var cutCheck = check{"child_zone_bogus", warning, inZone, findBogusCut, replacesChild}

// checks lists all findings, in the order in which they are shown.
var checks = []check{
	{CodeUnsignedSOA, "", inZone | inEachResult | asNote, findUnsignedSOA, nil},
	{"dnssec_invalid", critical, inHealth, findBrokenPrimary, nil},
	{"keys_lost", "", asNote, findLostKeys, changesKeys},
	{"signatures_invalid", "", asNote, findInvalidFirstVersion, mayBringSignedVersion},
	{"still_validated", "", asWarning | ifUnchanged, findDefaultValidation, turnsValidationOff},
	{"zone_incomplete", "", inZone | inSetup | inEachResult | asNote, findEmptyZone, makesPrimary},
	{"catalog_edited", "", inEachResult | asNote, findCatalogEdit, nil},
	{"not_transferred", "", inZone | asNote, findUntransferred, addsLocalRecords},
	{"not_transferred", "", asWarning, findUntransferred, sets(record.ZoneMember)},
	{"view_missing", "", asNote, findRemovedView, ofKind(record.OpZoneUndelete, record.OpZoneReturn)},
	{"zone_shrunk", "", 0, findShrinking, removesMany},
	{"zone_incomplete", "", inZone | inSetup | inHealth, findOwnServersWithoutAddress, changesServers},
	{"zone_incomplete", "", inZone | inSetup, findOtherServersWithoutAddress, nil},
	{"zone_incomplete", "", inZone | inSetup, findSingleServer, nil},
	{"delegation_missing", "", inZone | inSetup, findMissingDelegation, nil},
	cutCheck,
	{cutCheck.code, warning, 0, findBogusChildren, changesCut},
	{"records_hidden", "", inZone | inSetup | asWarning, findHiddenInParent, addsZone},
	{"records_hidden", "", inZone | inHealth | inFile, findHiddenRecords, hidesRecords},
	{"records_hidden", "", 0, findHiddenBehindCut, changesBehindCut},
	{"guard_hidden", "", inZone | inHealth | inFile, findHiddenGuards, hidesGuards},
	{"guard_hidden", "", asWarning | inParent, findHiddenGuards, addsZone},
	{"name_servers_replaced", "", asWarning, findReplacedServers, ofKind(record.OpLoadCommit)},
	{"becomes_secondary", "", asWarning, findNewSecondary, sets(record.ZoneSecondary)},
	{"delegation_remains", "", asWarning | inParent, findRemainingDelegation, ofKind(record.OpZoneDelete)},
	{"old_keys", "", asWarning, findOldKeys, ofKind(record.OpZoneUndelete)},
	{"single_key", "", asWarning, findSingleKey, sets(record.ZoneDNSSEC)},
	{"dnssec_option", "", asWarning, findIneffectiveOptions, affectsSigningOptions},
	{"signatures_expiring", critical, inZone | inHealth | inFile, findExpiringSignatures, addsSignatures},
	{"weak_algorithm", "", inZone | inHealth | inFile, findWeakSignatures, addsSignatures},
	{"weak_algorithm", "", inZone | inHealth | inFile, findWeakDS, addsDS},
	{"weights_ignored", "", inZone, findIgnoredWeights, addsAliasOrWeights},
	{"view_gets_defaults", "", inZone, findDefaultsInViews, writesViewsOrSigns},
	{"view_name_server", "", inZone, findServersInViews, writesViews},
	{"setting_ignored", "", asWarning, findIgnoredSettings, setsDependentSetting},
	{"setting_ignored", "", asWarning, findRevertedPrimaries, sets(record.ZoneSecondary)},
	{"zone_moving", "", inZone, findPendingMove, nil},
	{"mail_record", "", inZone, findMailMistakes(allMailWarnings), addsMailRecord},
	{"mail_record", "", inFile, findMailMistakes(zonefile.SenderWarnings), nil},
	{"mail_record", warning, inFile, findMailMistakes(zonefile.DeliveryWarnings), nil},
	fromContent(zonefile.CodeTargetIsAlias, addsAliasTarget),

	// Changes of single records pass through these states, such as an MX record before its address.
	fromContent(zonefile.CodeTargetMissing, nil),
	fromContent(zonefile.CodeGlueMissing, nil),
	fromContent(zonefile.CodeDelegationInvalid, nil),
	fromContent(zonefile.CodeSOATimers, nil),
	fromContent(zonefile.CodeLikelyMistake, nil),

	{"address_as_name", "", ofRecords, findAddressAsName, addsNumericName},
	{zonefile.CodeLikelyMistake, "", ofRecords, findLikelyMistakes, addsUnusualName},
	{"powerdns_rejects", "", ofRecords, findRejectedByPowerDNS, addsRecordWith(powerDNSWarning)},
	{"target_unqualified", "", ofRecords, findUnqualifiedTargets, addsShortTarget},
	{"text_altered", "", ofRecords | byParser, findAlteredTexts, addsRecordWith(textWarning)},
	{"dhcp_name", "", ofRecords, findRecordAtDHCPName, addsBesideDHCID},
	{"too_many_records", "", ofRecords | oncePerRRset, findTooManyRecords, mayExceedRecordLimit},
	{"addresses_replaced", "", ofRecords | beforeOp, findReplacedAddresses, addsAddressSource},
	{"pool_ttl", "", asNote, findSlowPools, ofKind(record.OpLoadCommit)},
	{"pool_ttl", "", asNote, findSlowPoolsInViews, writesViews},
	{"view_hides_cname", "", asNote, findCNAMEsHiddenInViews, changesCNAMEOrViews},
	{"wildcard_hidden", "", asNote | asLast | inLoads, findHiddenWildcard, addsBelowWildcard},
}

// examination is the input and the output of checks, for one zone.
type examination struct {
	view   store.Reader
	now    time.Time
	zone   record.Zone // must be reset when view changes
	exists bool
	key    []byte      // of the apex
	buf    []byte      // for other keys
	focus  record.Name // limits checks to this name and, except at the apex, those below it; "": no limit

	lastZone record.Zone // see zoneOf

	changeInput // zero unless a change is examined

	added addition // only for the checks ofRecords

	check   *check
	survey  *survey             // see contents
	content *[]zonefile.Finding // see contentFindings
	found   []Finding
}

// start prepares e for a zone, and reports whether it exists.
func (e *examination) start(apex, focus record.Name) bool {
	if apex == "" {
		return false
	}
	if apex != e.zone.Apex {
		e.key = apex.AppendKey(e.key[:0])
		ref, ok := e.view.Zone(e.key)
		e.zone = record.Zone{ID: ref.ID, Apex: apex}
		e.exists = ok && ref.KeyLen == len(e.key)
	}
	e.focus = focus
	e.survey = nil
	e.found = e.found[:0]
	e.content = nil
	return e.exists
}

func (e *examination) run(c *check) {
	e.check = c
	c.find(e)
}

// report adds a finding of the current check.
func (e *examination) report(subject record.Name, cause, fix string) *Finding {
	e.found = append(e.found, Finding{
		Code: e.check.code, Severity: cmp.Or(e.check.severity, notice), Zone: e.zone.Apex.String(), Subject: subject.String(),
		Cause: cause, Fix: fix, check: e.check, apex: e.zone.Apex, name: subject,
	})
	return &e.found[len(e.found)-1]
}

func (e *examination) get(name record.Name, t record.Type) record.Set {
	e.buf = name.AppendKey(e.buf[:0])
	return e.view.Get(e.zone.ID, e.buf, t)
}

func (e *examination) atApex(t record.Type) record.Set { return e.view.Get(e.zone.ID, e.key, t) }

func (e *examination) hasSetting(n record.ZoneSetting) bool {
	return e.view.ZoneSetting(e.zone.Apex, n) != nil
}

// isEditedHere reports whether users maintain the records of the zone on this cluster, for resolvers.
func (e *examination) isEditedHere() bool {
	return !e.hasSetting(record.ZoneSecondary) && !e.hasSetting(record.ZoneCatalog)
}

// Examine returns the findings about a zone that a place shows, and the time at which they change
// without a change of the zone, if there is one. Except for InSetup, it may read the whole zone.
func Examine(view store.Reader, apex record.Name, place Place, now time.Time) (found []Finding, recheck time.Time) {
	e := examination{view: view, now: now}
	if !e.start(apex, "") {
		return nil, recheck
	}
	return e.runChecks(place)
}

// runChecks runs the checks of a place, and returns the results of Examine.
func (e *examination) runChecks(place Place) (found []Finding, recheck time.Time) {
	for i := range checks {
		if checks[i].places&placeSet(place) != 0 {
			e.run(&checks[i])
		}
	}

	if e.survey != nil {
		recheck = e.survey.recheck
	}
	return e.found, recheck
}

// ExamineCut returns the findings for health about the cut between a zone and its parent zone on this cluster.
// They are not among those of Examine for InHealth, since a change of either zone affects them. It reads
// only the records at the cut.
func ExamineCut(view store.Reader, child record.Name) []Finding {
	e := examination{view: view}
	if !e.start(child, "") {
		return nil
	}

	e.run(&cutCheck)
	return e.found
}

// StillHolds reports whether a result of Examine holds in a later view. It reads only its subject.
func (f Finding) StillHolds(view store.Reader, now time.Time) bool {
	e := examination{view: view, now: now}
	if f.check == nil || !e.start(f.apex, f.name) {
		return false
	}
	e.run(f.check)
	return slices.ContainsFunc(e.found, func(again Finding) bool { return again.name.Equal(f.name) })
}

// Texts returns the text of each finding.
func Texts(findings []Finding) (texts []string) {
	for _, f := range findings {
		texts = append(texts, f.String())
	}
	return texts
}

// maxNamed is the maximum number of items that a text lists.
const maxNamed = 5

// itemList has the first items of a list, and the number of all.
type itemList struct {
	first []string
	total int
}

func (l *itemList) add(text string) {
	l.addLazily(func() string { return text })
}

// addLazily calls describe only if the list shows the item.
func (l *itemList) addLazily(describe func() string) {
	l.total++
	if len(l.first) < maxNamed {
		l.first = append(l.first, describe())
	}
}

func (l *itemList) join(separator string) string {
	return strings.Join(l.first, separator) + phrase.AndMore(separator, l.total-len(l.first))
}

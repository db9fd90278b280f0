package signer

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Step is something that remains to be done for a signed zone.
type Step struct {
	Who  string `json:"who"`  // who takes the step, or when: ByOperator, "waiting", "until", "then" or "or"
	What string `json:"what"` // one of the Step... constants, for programs
	Text string `json:"text"` // for the command line
	// Until is when waiting ends, if that is known.
	Until time.Time `json:"until,omitzero"`
}

// ByOperator is the value of Step.Who for steps of the operator.
const ByOperator = "you"

// Values of Step.What.
const (
	StepDelegate   = "delegate"   // a child zone on this cluster has no NS records in the zone
	StepKeyless    = "keyless"    // a child zone has a DS, but no keys
	StepExpired    = "expired"    // a signature has expired
	StepRemoveDS   = "ds-away"    // the parent zone has a DS that matches no key
	StepSOAExpire  = "soa-expire" // secondaries may serve expired signatures
	StepIterations = "iterations" // NSEC3 iterations that some resolvers do not accept
	StepFailed     = "failed"     // this node cannot sign the zone
	StepSigning    = "signing"    // signatures are being added or removed
	StepCaches     = "caches"     // cached data has to expire in resolvers
	StepNodes      = "nodes"      // nodes have to catch up
	StepParent     = "parent"     // the cluster updates the DS in its own parent zone
	StepParentNS   = "above"      // the parent zone on this cluster has no NS records for the zone
	StepDS         = "ds"         // the parent zone needs another DS
	StepNoDS       = "no-ds"      // the parent zone has to remove the DS
	StepWithheld   = "withheld"   // the parent zone must not get the DS
	StepWithoutDS  = "without-ds" // a rollover can end without a DS
	StepKeys       = "keys"       // the next rollover step
	StepOthers     = "others"     // about other signers of the zone
	StepUnsigned   = "unsigned"   // the zone will be unsigned
	StepRevoked    = "revoked"    // a verification has contradicted the confirmation of the DS
	StepInsecure   = "insecure"   // a zone above it on this cluster is unsigned
	StepPoll       = "poll"       // the leader cannot query the parent zone
)

// stepList collects the steps of a zone.
type stepList struct {
	*Status
	steps []Step
}

func (l *stepList) add(who, what, format string, a ...any) {
	l.steps = append(l.steps, Step{Who: who, What: what, Text: fmt.Sprintf(format, a...)})
}

func (l *stepList) addOperatorStep(what, format string, a ...any) {
	l.add(ByOperator, what, format, a...)
}

func (l *stepList) addWait(what, format string, a ...any) { l.add("waiting", what, format, a...) }

// Steps returns what remains to be done for the zone, in order.
func (s *Status) Steps(now time.Time) []Step {
	l := stepList{Status: s}
	l.addProblems(now)
	switch s.State {
	case StateFailed:
		l.addOperatorStep(StepFailed, "%s", s.Error)
		return l.steps
	case StateSigning:
		l.addWait(StepSigning, "for the whole zone to be signed; until then it is served unsigned")
		return l.steps
	case StateEnding:
		l.addWait(StepSigning, "for the signatures to be removed")
		return l.steps
	}

	if s.Withheld != "" && s.State == StateSigned {
		l.addOperatorStep(StepWithheld, "publish no DS now: %s", s.ExplainWithheld(s.Zone))
	}
	if s.Revoked {
		l.addOperatorStep(StepRevoked, "check the parent zone again (%s): it still had only the DS of a leaving key, "+
			"so the last ds-seen is revoked, and that key stays", suggest.Command("eider zone delegation %v", s.Zone))
	}
	if s.AwaitsParent() {
		l.addParentDSSteps()
		l.addReasonToConfirm()
	}
	l.addRolloverWait()
	if text := s.describeNextStep(); text != "" {
		l.add("then", StepKeys, "%s", text)
	}
	l.addStepWithoutDS()
	if s.MultiSigner != nil {
		l.addMultiSignerSteps()
	}
	if s.State == StateLeaving {
		l.add("then", StepUnsigned, "the zone is unsigned")
		l.addStepToLeaveOtherSigners()
	} else if s.UnsignedParent != "" {
		l.add("until", StepInsecure, "%s is signed, too, resolvers without a trust anchor for the zone treat it as unsigned",
			s.UnsignedParent)
	}
	return l.steps
}

// HasExpiredSignature reports whether a signature of the zone has expired.
func (s *Status) HasExpiredSignature(now time.Time) bool {
	return !s.Expires.IsZero() && s.Expires.Before(now)
}

// bogusNote returns the end of a sentence about a problem that makes the zone bogus.
func (s *Status) bogusNote() string {
	if s.Bogus {
		return "; until then validating resolvers reject the zone"
	}
	return ""
}

// addProblems adds what the operator has to fix regardless of rollovers.
func (l *stepList) addProblems(now time.Time) {
	for _, child := range l.Undelegated {
		l.addOperatorStep(StepDelegate, "in %s, add NS records for %s (%s): "+
			"it is a separate zone, and validating resolvers reject it without a delegation",
			l.Zone, child, suggest.Command("eider zone edit %v", l.Zone))
	}
	for _, child := range l.Keyless {
		l.addOperatorStep(StepKeyless, "remove the DS of %s (%s): that zone is unsigned, so validating resolvers reject it",
			child, suggest.Command("eider record remove %v DS", child))
	}

	if l.HasExpiredSignature(now) {
		l.addOperatorStep(StepExpired, "find out why the signatures were not renewed: see `eider cluster status` and the log of the leader")
	}

	l.addWrongDSStep()

	if l.SOAExpire != 0 {
		l.addOperatorStep(StepSOAExpire, "reduce the EXPIRE value in the SOA of %s from %d to %d or less (%s): "+
			"secondaries that cannot reach any node answer for that long, even with expired signatures",
			l.Zone, l.SOAExpire, l.MinRemainingValidity, suggest.Command("eider zone edit %v", l.Zone))
	}
	if l.Iterations != 0 {
		l.addOperatorStep(StepIterations, "use NSEC3 without iterations (%s; "+
			"or nsec3-optout): the zone uses %d, and with more than %d some resolvers treat it as unsigned",
			suggest.Command("eider zone set %v dnssec=%v,nsec3", l.Zone, l.Policy), l.Iterations, dnssec.MaxSafeIterations)
	}
}

// addWrongDSStep adds the step that removes DS records which match no key of the zone.
func (l *stepList) addWrongDSStep() {
	if l.HasLocalParent() {
		local := l.LocalParent
		if len(local.Others) == 0 {
			return
		}

		reason := "they match no key of the zone"
		if l.State == StateLeaving {
			reason += ", and without other DS records resolvers would reject it"
		}
		l.addOperatorStep(StepRemoveDS, "remove the DS records %s from %s (%s): %s",
			strings.Trim(fmt.Sprint(local.Others), "[]"), local.Zone, suggest.Command("eider zone edit %v", local.Zone), reason)
		return
	}

	switch {
	case l.AwaitsParent(): // addParentDSSteps asks for the correct DS RRset
	case l.Withheld == WithheldElsewhere: // the DS may be that of the servers to which the zone is delegated
	case l.ParentDS == parent.DSWrong && l.Waits == "":
		l.addOperatorStep(StepRemoveDS, "ask the parent zone to replace its DS by the one that `%s` lists: it matches no key of the zone%s",
			suggest.Command("eider dnssec ds %v", l.Zone), l.bogusNote())
	case l.WrongDS:
		l.addOperatorStep(StepRemoveDS,
			"ask the parent zone to remove each DS that `%s` does not list: it matches no key of the zone%s",
			suggest.Command("eider dnssec ds %v", l.Zone), l.bogusNote())
	}
}

// addRolloverWait adds what the next rollover step waits for, unless that is the parent zone.
func (l *stepList) addRolloverWait() {
	switch l.Waits {
	case "caches":
		l.addWait(StepCaches, "until %s for cached data to expire in resolvers", formatTime(l.Until))
		l.steps[len(l.steps)-1].Until = l.Until
	case "nodes":
		l.addWait(StepNodes, "for all nodes to apply the last step; `eider cluster status` shows which are behind")
	case "signatures":
		l.addWait(StepSigning, "for the whole zone to be signed again")
	}
}

// addParentDSSteps adds the steps for the DS in the parent zone.
func (l *stepList) addParentDSSteps() {
	leaving := l.State == StateLeaving
	switch {
	case l.HasLocalParent():
		l.addWait(StepParent, "for the DS in %s, which the cluster updates automatically", l.LocalParent.Zone)
	case leaving && l.SeesParent():
		l.addOperatorStep(StepNoDS, "ask the parent zone to remove its DS; the cluster detects this automatically%s", l.bogusNote())
	case leaving:
		l.addOperatorStep(StepNoDS,
			"ask the parent zone to remove its DS, wait until `dig DS %s` returns none, and confirm it: %s%s",
			suggest.Word(l.Zone), suggest.Command("eider dnssec ds-seen %v none", l.Zone), l.bogusNote())
	case l.Withheld != "": // StepWithheld takes the place of the request
	case l.SeesParent():
		l.addOperatorStep(StepDS,
			"ask the parent zone to publish exactly the DS that `%s` lists; the cluster detects this automatically%s",
			suggest.Command("eider dnssec ds %v", l.Zone), l.bogusNote())
	case l.isRequestFulfilled():
		l.addOperatorStep(StepDS, "the parent zone has the requested DS; confirm it: %s",
			suggest.Command("eider dnssec ds-seen %v %v", l.Zone, strings.Fields(l.requestedTags())))
	default:
		l.addOperatorStep(StepDS,
			"ask the parent zone to publish exactly the DS that `%s` lists, and confirm it: %s%s",
			suggest.Command("eider dnssec ds %v", l.Zone),
			suggest.Command("eider dnssec ds-seen %v %v", l.Zone, strings.Fields(l.requestedTags())), l.bogusNote())
	}
}

// addReasonToConfirm adds why the cluster does not update or see the DS, although the operator may expect it.
func (l *stepList) addReasonToConfirm() {
	if l.Request.PollError != "" {
		l.add("or", StepPoll, "correct the zone setting parent, since the leader cannot query the parent zone: %s", l.Request.PollError)
	}
	if a := l.LocalParent; a != nil && a.Lacks {
		l.add("or", StepParentNS, "if %s on this cluster is the parent zone, add NS records for %s there (%s); "+
			"the cluster then updates the DS automatically", a.Zone, l.Zone, suggest.Command("eider zone edit %v", a.Zone))
	}
}

// isRequestFulfilled reports whether the cluster has seen a DS for exactly the requested keys.
func (s *Status) isRequestFulfilled() bool {
	return s.requestsOwnDS() && !slices.ContainsFunc(s.Keys, func(k Key) bool { return k.IsDSRequested != k.AtParent })
}

// addStepWithoutDS adds how to end the rollover of a zone that is not known to have a DS.
func (l *stepList) addStepWithoutDS() {
	if !l.replacesKSK() || l.Secure {
		return
	}

	confirm := suggest.Command("eider dnssec ds-seen %v none", l.Zone)
	mayHaveNoDS := l.ParentDS == "" || l.ParentDS == parent.DSMissing
	requestsOldDS := slices.ContainsFunc(l.Keys, func(k Key) bool { return k.IsDSRequested && k.Leaves })
	switch {
	case l.HasLocalParent():
	case l.ParentDS == parent.DSMatches && l.Next == "retire":
		l.addOperatorStep(StepWithoutDS, "report the DS that the parent zone has, since the old key is about to be removed: %s",
			suggest.Command("eider dnssec ds-seen %v TAG", l.Zone))
	case mayHaveNoDS && l.AwaitsParent():
		l.add("or", StepWithoutDS, "if the zone is to have no DS, give the new key to any resolver with a trust anchor, and confirm: %s",
			confirm)
	case mayHaveNoDS && requestsOldDS:
		l.add("then", StepWithoutDS, "if the zone is to have no DS, confirm that once the new DS is requested, not earlier: %s", confirm)
	}
}

// addMultiSignerSteps adds when resolvers may query this cluster, and when the other signers can be
// removed.
func (l *stepList) addMultiSignerSteps() {
	e := l.MultiSigner
	if len(e.Missing) > 0 {
		l.addOperatorStep(StepOthers,
			"ask the other signers to publish the keys of this cluster, too: `%s` lists their DNSKEY records",
			suggest.Command("eider dnssec ds %v", l.Zone))
	}
	if e.HasUnknownKeys {
		l.addOperatorStep(StepOthers,
			"add the DNSKEY records that only the other signers publish: dig +noall +answer DNSKEY %s @ADDR | eider record add -f -",
			suggest.Word(l.Zone))
	}

	switch {
	case e.Trusted:
		l.addOperatorStep(StepOthers, "you can now add this cluster to the NS records of %s, there and in the parent zone", l.Zone)
		l.add("then", StepOthers, "to continue without the other signers: "+
			"remove them from the NS records, wait until the old records have expired everywhere (two days with most parent zones), "+
			"and run: %s", suggest.Command("eider zone set %v dnssec=%v", l.Zone, withoutMultiSigner(l.Policy)))
	case !e.From.IsZero():
		l.addWait(StepOthers, "until %s before you direct resolvers to this cluster: they would reject its responses", formatTime(e.From))
	default:
		l.add("until", StepOthers, "then, do not direct resolvers to this cluster: they would reject its responses")
	}
}

// addStepToLeaveOtherSigners adds how to end signing only on this cluster.
func (l *stepList) addStepToLeaveOtherSigners() {
	if slices.ContainsFunc(l.Keys, func(k Key) bool { return k.Other && k.IsPublished }) {
		l.add("or", StepOthers, "if the other signers are to continue, keep their DS: once no resolver queries this cluster, run: %s",
			suggest.Command("eider zone set %v dnssec=off,force", l.Zone))
	}
}

// rolloverStepTexts describes the rollover steps by the name of their rollover.Move.
var rolloverStepTexts = map[string]string{
	"publish": "a new key is published",
	"resign":  "the zone is re-signed with the new keys",
	"ask":     "a new DS is requested from the parent zone (CDS)",
	"retire":  "a key is removed",
}

// describeNextStep describes the next rollover step; "" if there is none.
func (s *Status) describeNextStep() string {
	switch {
	case s.Next == "ask" && s.State == StateLeaving:
		return "the removal of the DS is requested from the parent zone (CDS)"
	case s.Next == "ask" && !s.requestsOwnDS():
		return "the DS is requested from the parent zone (CDS)"
	case s.Next == "resign" && s.State == StateLeaving:
		return "its signatures are removed"
	}
	return rolloverStepTexts[s.Next]
}

func (s *Status) requestedTags() string {
	var tags []string
	for _, k := range s.Keys {
		if k.IsDSRequested {
			tags = append(tags, fmt.Sprint(k.Tag))
		}
	}
	return strings.Join(tags, " ")
}

// withoutMultiSigner removes the other signers from the text of a policy.
func withoutMultiSigner(policy string) string {
	options := slices.DeleteFunc(strings.Split(policy, ","), func(option string) bool {
		return strings.HasPrefix(option, multiSignerOption+"=")
	})
	return strings.Join(options, ",")
}

// KeysForParent returns the keys for which the parent zone needs DS records. early means that it
// must not have them yet, since resolvers still have the zone cached as unsigned (until
// Request.From, if known).
func (s *Status) KeysForParent() (keys []Key, early bool) {
	early = !s.requestsOwnDS()
	for _, k := range s.Keys {
		isNeeded := k.IsDSRequested
		if early {
			isOwnKSK := k.KSK && !k.Other
			isNeeded = isOwnKSK && k.IsPublished && !k.Leaves
		}
		if isNeeded {
			keys = append(keys, k)
		}
	}
	return keys, early
}

// requestsOwnDS reports whether a DS for a key of this cluster is requested from the parent zone.
func (s *Status) requestsOwnDS() bool {
	return slices.ContainsFunc(s.Keys, func(k Key) bool { return k.IsDSRequested && !k.Other })
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

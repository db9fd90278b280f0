package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// The components of a node put all that they find into its *complete status*. Nodes and commands poll
// the *short status*, which has the first entries of each list, and counts the others. This file is the
// adapter between the two. Only it knows the limits, and in which field the released JSON has each count.
//
// For example, with seven failed pools, Shorten leaves five. Problems describes them, and adds an entry
// for the other two. AllProblems sees that entry, and requests the complete status.
//
// The short status keeps an entry of each code, so the severity of health does not depend on the limits.

// The numbers of entries with one code in a short status.
const (
	maxListed            = 5 // unless another limit applies
	maxListedFaults      = 10
	maxListedRules       = 20
	maxListedSecondaries = 100
	maxShownSecondaries  = 10 // those of them that Problems describes
	maxListedConflicts   = 200
	maxConflictsOfWriter = 20
)

// maxListedPrincipals is the maximum number of Kerberos principals with conflicts in a short status.
// Each host of a site is one. The conflicts of the others are counted under otherPrincipals.
const maxListedPrincipals = 50

const otherPrincipals record.OwnerID = record.OwnerPrincipal + "*"

// Shorten returns a status whose size does not depend on the number of problems, except that it keeps
// all entries with the codes in complete. It does not modify the lists of n, which components share.
func Shorten(n NodeStatus, complete ...string) NodeStatus {
	for _, list := range slices.Concat(ownLists(&n), replicatedLists(&n)) {
		if !slices.Contains(complete, list.code.name) {
			list.shorten()
		}
	}
	if !slices.Contains(complete, codeWriterConflict.name) {
		shortenConflicts(&n)
	}
	shortenSecondaryFindings(&n.Conditions, complete)

	s := newShortener(n.Findings.More, complete)
	s.shortenSecondaries(&n, maxListedSecondaries)
	n.Findings.First = firstOfEachCode(s, n.Findings.First, maxListed, func(f diagnose.Finding) string { return f.Code })
	n.ZoneFaults = firstOfEachCode(s, n.ZoneFaults, maxListedFaults, codeOfFault)
	n.FormerServers = firstOfEachCode(s, n.FormerServers, maxListed, only[FormerServer](codeFormerNameServer))
	n.MovedServers = firstOfEachCode(s, n.MovedServers, maxListed, only[nodestatus.MovedServer](codeMovedNameServer))
	if len(s.omitted) > 0 {
		n.Findings.More = s.omitted
	}
	return n
}

// shownPart returns the part of a short status that Problems describes.
func shownPart(n *NodeStatus) *NodeStatus {
	shown := *n
	s := newShortener(n.Findings.More, nil)
	s.shortenSecondaries(&shown, maxShownSecondaries)
	shown.Findings.More = s.omitted
	return &shown
}

// countOmitted returns the number of problems that a status lacks, by code. The lists about replicated
// data count only if isCurrent.
func countOmitted(n *NodeStatus, isCurrent bool) map[string]int {
	omitted := map[string]int{}
	maps.Copy(omitted, n.Findings.More)

	lists := ownLists(n)
	if isCurrent {
		lists = append(lists, replicatedLists(n)...)
	}
	for _, list := range lists {
		omitted[list.code.name] += list.omitted
	}

	for _, f := range n.Conditions.Secondaries {
		omitted[f.Code] += f.More
	}
	for _, count := range n.ConflictCounts {
		omitted[codeWriterConflict.name] += count
	}
	omitted[codeWriterConflict.name] -= len(n.Conflicts)

	if !reportsExpiration(n) && isCurrent {
		expired := &n.Conditions.Affected.Expired
		omitted[codeZoneExpired.name] -= expired.Total - len(expired.First)
	}

	maps.DeleteFunc(omitted, func(code string, count int) bool { return count <= 0 || severities[code] == "" })
	return omitted
}

// countedList is a list of a status whose entries have one code, and that has its own field for a count.
type countedList struct {
	code    code
	omitted int
	shorten func()
}

// ownLists returns the countedLists with what only this node knows.
func ownLists(n *NodeStatus) []countedList {
	return []countedList{
		withTotal(codePoolDown, &n.UnhealthyPools, n.UnhealthyPoolCount, maxListed),
		withTotal(codeAliasUnresolved, &n.AliasErrors, n.AliasesFailed, maxListed),
		withTotal(codeAddressesOutdated, &n.Outdated, n.OutdatedNames, maxListed),
		withTotal(codeTransferFailed, &n.RefreshErrors, n.NotRefreshed, maxListed),
		withTotal(codePrimaryKeysDiffer, &n.KeyDifferences, n.OtherKeys, maxListed),
		withTotal(codeZoneIncompatible, &n.Incompatible, n.IncompatibleZones, maxListed),
		withTotal(codePTROutdated, &n.ReverseErrors, n.ReverseFailed, maxListed),
		withRest(codeMNAMEOutdated, &n.OutdatedMNAMEs, &n.MoreOutdatedMNAMEs, maxListed),
	}
}

// replicatedLists returns the countedLists that each node has. Only those of mostCurrent are problems.
func replicatedLists(n *NodeStatus) []countedList {
	affected := func(c code, list *nodestatus.AffectedList) countedList {
		return withTotal(c, &list.First, list.Total, nodestatus.MaxAffected)
	}

	c := &n.Conditions
	return []countedList{
		affected(codePoolLastGroup, &c.Affected.Standby),
		affected(codePoolUnchecked, &c.Affected.Unprobed),
		affected(codeChecksDisagree, &c.Affected.Disputed),
		affected(codeZoneExpired, &c.Affected.Expired),
		affected(codeZoneExpired, &c.Affected.Empty),
		affected(codeRestoreUnfinished, &c.Affected.Unfinished),
		affected(codeCatalogBlocked, &c.Affected.Catalogs),
		affected(codeLeasesOverdue, &c.Affected.Leases),
		affected(codeWrongDS, &c.Affected.WrongDS),
		affected(codeSignaturesExpiring, &c.Affected.Expiring),
		affected(codeSignaturesExpiring, &c.Affected.Refused),
		affected(codeRolloverWaiting, &c.Affected.Waiting),
		affected(codeDSSeenRevoked, &c.Affected.RevokedDS),
		affected(codeDelegationWrong, &c.Affected.WrongDelegation),
		withRest(codeRuleUnmatchable, &c.UnmatchableRules, &c.MoreUnmatchableRules, maxListedRules),
	}
}

// withTotal returns a list whose count includes the listed entries.
func withTotal[T any](c code, list *[]T, total, limit int) countedList {
	return countedList{c, max(0, total-len(*list)), func() { *list, _ = firstOf(*list, limit) }}
}

// withRest returns a list whose count excludes the listed entries.
func withRest[T any](c code, list *[]T, rest *int, limit int) countedList {
	return countedList{c, *rest, func() {
		first, omitted := firstOf(*list, limit)
		*list = first
		*rest += omitted
	}}
}

func firstOf[T any](list []T, limit int) (first []T, omitted int) {
	first = slices.Clip(list[:min(len(list), limit)])
	return first, len(list) - len(first)
}

// shortener counts the entries that it omits by their codes.
type shortener struct {
	omitted  map[string]int
	complete []string // the codes of which it omits nothing
}

func newShortener(omitted map[string]int, complete []string) shortener {
	s := shortener{map[string]int{}, complete}
	maps.Copy(s.omitted, omitted)
	return s
}

func firstOfEachCode[T any](s shortener, list []T, limit int, codeOf func(T) string) (first []T) {
	listed := map[string]int{}
	for _, entry := range list {
		code := codeOf(entry)
		if listed[code] >= limit && !slices.Contains(s.complete, code) {
			s.omitted[code]++
			continue
		}

		listed[code]++
		first = append(first, entry)
	}
	return first
}

// only returns the function codeOf for a list with one code.
func only[T any](c code) func(T) string { return func(T) string { return c.name } }

func (s shortener) shortenSecondaries(n *NodeStatus, limit int) {
	n.Behind = firstOfEachCode(s, n.Behind, limit, only[notify.LaggingSecondary](codeSecondaryBehind))
	n.Unaudited = firstOfEachCode(s, n.Unaudited, limit, only[notify.UnauditedSecondary](codeSecondaryUnaudited))
}

// shortenSecondaryFindings stores each count in the last finding with its code.
func shortenSecondaryFindings(c *Conditions, complete []string) {
	s := newShortener(nil, complete)
	c.Secondaries = firstOfEachCode(s, c.Secondaries, nodestatus.MaxAffected, func(f SecondaryFinding) string { return f.Code })
	for i, f := range slices.Backward(c.Secondaries) {
		c.Secondaries[i].More += s.omitted[f.Code]
		delete(s.omitted, f.Code)
	}
}

// shortenConflicts keeps the first conflicts of each writer, so that one writer does not hide the others.
func shortenConflicts(n *NodeStatus) {
	if len(n.Conflicts) == 0 {
		return
	}

	counts := map[record.OwnerID]int{}
	principals := 0
	for _, writer := range slices.Sorted(maps.Keys(n.ConflictCounts)) {
		countedAs := writer
		if strings.HasPrefix(string(writer), record.OwnerPrincipal) && writer != otherPrincipals {
			principals++
			if principals > maxListedPrincipals {
				countedAs = otherPrincipals
			}
		}
		counts[countedAs] += n.ConflictCounts[writer]
	}

	var first []Conflict
	listed := map[record.OwnerID]int{}
	for _, c := range n.Conflicts {
		if listed[c.Writer] < min(counts[c.Writer], maxConflictsOfWriter) && len(first) < maxListedConflicts {
			listed[c.Writer]++
			first = append(first, c)
		}
	}
	n.Conflicts = first
	n.ConflictCounts = counts
}

// omittedCause is the cause of an entry that counts omitted problems, without the number.
type omittedCause struct{ one, many string }

// omittedCauses has the causes for the codes that do not concern zones or names.
var omittedCauses = map[code]omittedCause{
	codePoolDown:           {"pool has no healthy address", "pools have no healthy address"},
	codeAliasUnresolved:    {"ALIAS target cannot be resolved", "ALIAS targets cannot be resolved"},
	codeTransferFailed:     {"secondary zone cannot be transferred", "secondary zones cannot be transferred"},
	codeSecondaryBehind:    {"secondary is behind", "secondaries are behind"},
	codeSecondaryBroken:    {"secondary is incomplete", "secondaries are incomplete"},
	codeSecondaryUnaudited: {"secondary has never answered a query for a serial", "secondaries have never answered a query for a serial"},
	codeRuleUnmatchable:    {"rule cannot match", "rules cannot match"},
}

// describeOmitted returns the cause of the entry for count omitted problems.
func describeOmitted(c code, count int) string {
	cause := cmp.Or(omittedCauses[c], omittedCause{"zone or name has the same problem", "zones or names have the same problem"})
	if count == 1 {
		return "1 more " + cause.one
	}
	return fmt.Sprintf("%d more %s", count, cause.many)
}

// addOmitted adds an entry for each count of countOmitted, after the last problem with its code.
func (l *problemList) addOmitted(omitted map[string]int) {
	for _, name := range slices.Sorted(maps.Keys(omitted)) {
		c := codeNamed(name)
		p := Problem{
			Omitted: omitted[name],
			Cause:   describeOmitted(c, omitted[name]),
			Next:    fmt.Sprintf("`%s` lists all affected zones", suggest.Command("eider zone list --problem=%v", name)),
		}
		if c == codeRuleUnmatchable || c == codeSecondaryUnaudited { // they concern no zone
			p.Next = "solve those above, and `eider cluster health` lists the next ones"
		}

		at := len(*l)
		for i := range *l {
			if (*l)[i].Code == name {
				at = i + 1
				p.IsHint = (*l)[i].IsHint
				if name == codeAliasUnresolved.name { // its notices come last
					c.severity = (*l)[i].Severity
				}
			}
		}
		*l = slices.Insert(*l, at, p.withCode(c))
	}
}

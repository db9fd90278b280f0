package diagnose

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file has the triggers of the checks ofRecords. Every input line passes through them, so they
// reject an ordinary op without allocating: they read names in wire format, and leave the judgement
// to the check.

// addsRecordWith returns the trigger for a function that allocates only for its warning.
func addsRecordWith(warning func(record.Name, record.Type, []byte) string) trigger {
	return func(_ *examination, op *record.Op) (record.Name, bool) {
		return op.Name, addsAny(op, func(t record.Type, data []byte) bool { return warning(op.Name, t, data) != "" })
	}
}

func addsAny(op *record.Op, matches func(record.Type, []byte) bool) bool {
	return op.WritesRecords() && slices.ContainsFunc(op.Data, func(data []byte) bool { return matches(servedAs(op.Type, data)) })
}

// addsNumericName reports whether the owner may be an address: its last label starts with a digit, or has a colon.
func addsNumericName(_ *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() || op.Name.Labels() == 0 {
		return "", false
	}

	last := op.Name
	for last.Parent() != record.Root {
		last = last.Parent()
	}
	return op.Name, isDigit(last[1]) || strings.Contains(string(op.Name), ":")
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// addsUnusualName reports whether zonefile.LikelyMistake may object to the owner, a target or a text.
func addsUnusualName(e *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() {
		return "", false
	}
	if zonefile.LikelyMistake(cmp.Or(e.opZone, record.Root), op.Name, record.TypeA, nil, nil) != "" {
		return op.Name, true
	}

	return op.Name, addsAny(op, func(t record.Type, data []byte) bool {
		target, hasMore := firstTarget(t, data)
		if target == nil { // then it allocates only for its warning
			return zonefile.LikelyMistake(record.Root, op.Name, t, data, nil) != ""
		}
		return hasMore || isUnusualTarget(target, t, e.opZone)
	})
}

// isUnusualTarget reports whether a target may be an address, a URL, a list, or a name to which its zone was appended.
func isUnusualTarget(target []byte, t record.Type, apex record.Name) bool {
	if len(target) <= len(record.Root) {
		return false
	}

	firstLabel := target[1 : 1+int(target[0])]
	isNumber := !slices.ContainsFunc(firstLabel, func(c byte) bool { return !isDigit(c) })
	if isNumber || bytes.ContainsAny(target, ":/@,;'") {
		return true
	}

	labelsBeforeApex := countLabels(target) - cmp.Or(apex, record.Root).Labels()
	mayBeFullName := labelsBeforeApex > 1 || t == record.TypePTR
	return mayBeFullName && apex != record.Root && mayEndWith(target, apex)
}

// mayEndWith ignores the bit that distinguishes the case of letters, also in other characters.
func mayEndWith(name []byte, suffix record.Name) bool {
	const caseBit = 'a' - 'A'

	if len(name) < len(suffix) {
		return false
	}
	for i, c := range name[len(name)-len(suffix):] {
		if c|caseBit != suffix[i]|caseBit {
			return false
		}
	}
	return true
}

func addsShortTarget(_ *examination, op *record.Op) (record.Name, bool) {
	return op.Name, addsAny(op, func(t record.Type, data []byte) bool {
		target, hasMore := firstTarget(t, data)
		return hasMore || countLabels(target) == 1
	})
}

// firstTarget returns the first of zonefile.Targets without copying it, or nil, and whether the type has more.
func firstTarget(t record.Type, data []byte) (target []byte, hasMore bool) {
	offset, count := record.CompressibleNames(t)
	switch {
	case t == record.TypeDNAME || t == record.TypeAlias:
		offset = 0
	case count == 0:
		offset = record.TargetOffset(t)
	}

	for end := offset; end >= 0 && end < len(data); end += 1 + int(data[end]) {
		if data[end] == 0 {
			return data[offset : end+1], count > 1
		}
	}
	return nil, false
}

func countLabels(name []byte) (count int) {
	for ; len(name) > len(record.Root); name = name[1+int(name[0]):] {
		count++
	}
	return count
}

// additionCounts has an upper bound of the records that ops have added to each RRset. RRsets share
// its counters, since a map would allocate.
type additionCounts [256]uint8

// add counts the records of an op, and returns the bound for its RRset.
func (c *additionCounts) add(op *record.Op) int {
	const caseBit, multiplier = 'a' - 'A', 31

	hash := uint(op.Type)
	for i := range len(op.Name) {
		hash = hash*multiplier + uint(op.Name[i]|caseBit)
	}

	counter := &c[hash%uint(len(c))]
	*counter = uint8(min(int(*counter)+len(op.Data), math.MaxUint8))
	return int(*counter)
}

// mayExceedRecordLimit includes the preceding ops, which the view lacks.
func mayExceedRecordLimit(e *examination, op *record.Op) (record.Name, bool) {
	return op.Name, op.WritesRecords() && e.keptRecords(op)+e.additions.add(op) > zonefile.MaxRecordsPerType
}

func addsAddressSource(_ *examination, op *record.Op) (record.Name, bool) {
	return op.Name, op.WritesRecords() && op.Type.IsAddressSource()
}

// MayOutlastDHCPClient reports whether an op writes records other than addresses. That includes all records
// of views, since they are not removed with those of a DHCP client.
func MayOutlastDHCPClient(op *record.Op) bool {
	return op.WritesRecords() && !op.Type.Address() && !op.Type.IsSignerOutput()
}

// addsBesideDHCID reports whether an op adds such records at the name of a DHCP client.
func addsBesideDHCID(e *examination, op *record.Op) (record.Name, bool) {
	if !MayOutlastDHCPClient(op) {
		return "", false
	}
	return op.Name, e.storedAtOwner(op, record.TypeDHCID) != nil
}

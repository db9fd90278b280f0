package zonefile

import (
	"errors"
	"regexp"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// These match messages of dig and kdig. The patterns include the punctuation of these programs,
// since a user's comment may start with the same words.
var (
	// brokenOff ends an attempt.
	brokenOff = regexp.MustCompile(strings.Join([]string{
		`^; Transfer failed\.\s*$`,
		`^;; communications error( to \S+)?: `,
		`^;; [Cc]onnection timed out; `,
		`^;; [Cc]onnection to \S+ for \S+ failed: `,
		`^;; no servers could be reached\s*$`,
		`^;; Got bad packet: `,
		`^;; ERROR: (failed to query server|malformed reply packet from|reply verification for) \S+\(\w+\)`,
		`^;; ERROR: server replied with error '`,
	}, "|"))

	// After skippedRecords, dig omits the rest of a message and continues with the next one.
	skippedRecords = regexp.MustCompile(`^;; Warning: Message parser reports malformed message packet\.`)

	// digSummary follows a finished transfer, or the answer to a query.
	digSummary = regexp.MustCompile(`^;; (XFR size|MSG SIZE  rcvd): `)

	// The standard error of kdig overtakes its buffered records, and can start in the middle of one.
	kdigWithinLine = regexp.MustCompile(`.;; (WARNING|ERROR): `)
)

// transferProgress detects a file that is the output of an incomplete transfer.
//
// Records after an error message prove nothing: they may be delayed, or belong to another attempt
// that was interrupted. Only the final SOA record (RFC 5936 section 2.2) or the summary of dig shows
// that an attempt has reached the end.
type transferProgress struct {
	hasSOA bool // without one, the file is a part of a zone, such as the answer to a query

	failure     *Error // for the last error message
	hasGap      bool   // that message reports skipped records
	hasRecords  bool   // records other than a repeated SOA follow that message
	hasFinalSOA bool   // the last record repeats the SOA record
	hasSummary  bool   // the summary of dig follows these records
}

// addComment notes a line that starts with a semicolon.
func (p *transferProgress) addComment(line []byte, at token) {
	hasGap := skippedRecords.Match(line)
	switch {
	case hasGap || brokenOff.Match(line):
		failure := at.errorf("the transfer is incomplete: %.100q; "+
			"transfer the zone again or, if the file is complete, remove its error messages", line)
		*p = transferProgress{hasSOA: p.hasSOA, failure: failure, hasGap: hasGap}
	case p.hasRecords && digSummary.Match(line):
		p.hasSummary = true
	}
}

func (p *transferProgress) addRecord(t record.Type) {
	isSOA := t == record.TypeSOA
	p.hasFinalSOA = isSOA && p.hasSOA
	if !p.hasFinalSOA {
		p.hasRecords = true
	}
	p.hasSOA = p.hasSOA || isSOA
}

// checkEnd returns the failure unless a later attempt has succeeded.
func (p *transferProgress) checkEnd() *Error {
	isWhole := !p.hasGap && (p.hasFinalSOA || p.hasSummary)
	if !p.hasRecords || (p.hasSOA && !isWhole) {
		return p.failure
	}
	return nil
}

// addHint extends the error of an entry that may be one half of a record, which an error message
// has split.
func (p *transferProgress) addHint(err error, entry []byte) {
	followsFailure := p.failure != nil && !p.hasRecords

	var e *Error
	if errors.As(err, &e) && (followsFailure || kdigWithinLine.Match(entry)) {
		e.What += "; if an error message of a transfer has split this record, transfer the zone again"
	}
}

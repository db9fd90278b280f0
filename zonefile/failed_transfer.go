package zonefile

import (
	"errors"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// These match messages of dig and kdig. The patterns include the punctuation of these programs,
// since a user's comment may start with the same words.
var (
	// digError ends an attempt.
	digError = lazy.Regexp(startsWithAny(
		`; Transfer failed\.(  Didn't start with SOA answer\.)?\s*$`,
		`;; communications error( to \S+)?: `,
		`;; [Cc]onnection timed out; `,
		`;; [Cc]onnection to \S+ for \S+ failed: `,
		`;; no servers could be reached\s*$`,
		`;; Got bad packet: `,
		`;; ERROR: short \(< header size\) message`,
		`;; ERROR: ID mismatch: expected ID `,
		`(;; )+Question section mismatch: got `,
	))

	// kdigError is on standard error, and can overtake the records of the attempt that it ends.
	kdigError = lazy.Regexp(startsWithAny(
		`;; ERROR: (failed to query server|malformed reply packet from|reply verification for) \S+\(\w+\)`,
		`;; ERROR: server replied with error '`,
	))

	// After damagedMessage, dig continues with the next one. Records may be missing or altered.
	damagedMessage = lazy.Regexp(startsWithAny(
		`;; Warning: Message parser reports malformed message packet\.`,
		`;; Warning: Opcode mismatch: expected `,
		`;; Couldn't verify signature: `,
	))

	// digHeader repeats the arguments of dig.
	digHeader = lazy.Regexp(`^; <<>> DiG `)

	// transferHeader announces a transfer: one of the arguments of dig is its type, or kdig names it.
	transferHeader = lazy.Regexp(`^; <<>> DiG .*\s(?i:(-t)?(axfr|ixfr=\d+))(\s|$)|^;; [AI]XFR for \S+\s*$`)

	// With both of these arguments, dig prints nothing that shows the end of a transfer.
	omitsFinalSOA = lazy.Regexp(`\s\+one`)
	omitsSummary  = lazy.Regexp(`\s\+no(stat|all)`)

	// transferSummary follows a transfer that dig has finished.
	transferSummary = lazy.Regexp(`^;; XFR size: `)

	// querySummary follows the answer to a query.
	querySummary = lazy.Regexp(`^;; (MSG SIZE  rcvd: |Received \d+ B\s*$)`)

	// kdigFrame precedes or follows a transfer of kdig, even an incomplete one.
	kdigFrame = lazy.Regexp(`^;; ([AI]XFR for \S+\s*$|Received \d+ B \(\d+ messages)`)

	// An error of kdig can also start in the middle of a record.
	kdigWithinLine = lazy.Regexp(`.;; (WARNING|ERROR): `)
)

// startsWithAny returns a pattern for lines that start with one of the patterns. With an anchor in each alternative,
// package regexp would try them at every position of every comment.
func startsWithAny(patterns ...string) string { return "^(?:" + strings.Join(patterns, "|") + ")" }

// dumpHeader is the first line that Format writes. Further comments are those of users.
var dumpHeader = lazy.Regexp(`^; zone \S+, serial \d+\s*$`)

// transferProgress detects a file that is the output of an incomplete transfer.
//
// An *attempt* is the records between two of the lines above. Records after an error message prove nothing: they may
// be delayed, answer a query, or belong to another attempt that was interrupted. The error only ceases to count when
// a later attempt has both its first SOA record and its end: the final one (RFC 5936 section 2.2), or the summary of dig.
// An error of dig before the first record of the file cuts nothing off: dig has then tried the next address.
//
// An interrupted program leaves no message. Then only its header tells the file from a zone file, which has no
// final SOA record either: after a header that announces a transfer, an SOA record requires an end.
type transferProgress struct {
	isDump       bool
	hasDirective bool // the file has a directive or the name @, which dig never prints
	hasStarted   bool // the file has a record so far
	lastLine     int  // of its last record
	attempt      transferAttempt
	isTransfer   bool // an attempt has an SOA record, and is not the answer to a query

	isAnnounced bool // a header has announced a transfer with a visible end, which has not come yet
	lacksEnd    bool // that transfer has its first SOA record
	hasEnd      bool // the file has the end of a transfer

	failure    *Error // for the last error message
	hasGap     bool   // that message reports a damaged message
	isEarly    bool   // that message is from dig, and precedes all records
	hasRecords bool   // records follow that message
	isWhole    bool   // an attempt after that message has reached its end
}

// transferAttempt describes the records of the current attempt.
type transferAttempt struct {
	hasSOA      bool
	hasContent  bool // other records follow the SOA record
	hasFinalSOA bool // the last record is an SOA record that follows these
}

// addComment notes a line that starts with a semicolon.
func (p *transferProgress) addComment(line []byte, at token) {
	hasGap := damagedMessage().Match(line)
	isDigError := digError().Match(line)
	switch {
	case p.isDump:
	case !p.hasStarted && dumpHeader().Match(line):
		*p = transferProgress{isDump: true}
	case hasGap || isDigError || kdigError().Match(line):
		p.endAttempt()
		p.failure = at.errorf("the transfer is incomplete: %.100q; "+
			"transfer the zone again or, if the file is complete, remove its error messages", line)
		p.failure.Err = errMisleading
		p.hasGap = hasGap
		p.isEarly = isDigError && !p.hasStarted
		p.hasRecords = false
		p.isWhole = false
	case digHeader().Match(line):
		p.endAttempt()
		hidesEnd := omitsFinalSOA().Match(line) && omitsSummary().Match(line)
		p.isAnnounced = transferHeader().Match(line) && !hidesEnd
	case transferSummary().Match(line):
		p.isWhole = p.isWhole || p.attempt.hasContent
		p.endAttempt()
		p.endTransfer()
	case kdigFrame().Match(line):
		p.endAttempt()
		p.isAnnounced = transferHeader().Match(line)
	case querySummary().Match(line):
		p.attempt = transferAttempt{}
	}
}

func (p *transferProgress) addRecord(rr *RR) {
	p.hasStarted = true
	p.hasRecords = true
	p.lastLine = rr.Line

	isSOA := rr.Type == record.TypeSOA
	p.attempt.hasFinalSOA = isSOA && p.attempt.hasContent
	if isSOA {
		p.attempt.hasSOA = true
	} else if p.attempt.hasSOA {
		p.attempt.hasContent = true
	}

	if p.attempt.hasFinalSOA {
		p.endTransfer()
	} else if isSOA && p.isAnnounced {
		p.lacksEnd = true
	}
}

// endTransfer notes the final SOA record of a transfer, or the summary of dig.
func (p *transferProgress) endTransfer() {
	p.isAnnounced = false
	p.lacksEnd = false
	p.hasEnd = true
}

func (p *transferProgress) endAttempt() {
	p.isTransfer = p.isTransfer || p.attempt.hasSOA
	p.isWhole = p.isWhole || p.attempt.hasFinalSOA
	p.attempt = transferAttempt{}
}

// checkEnd returns an error if the file shows that its transfer is incomplete: by an error message that no
// successful attempt follows, or by a missing end.
func (p *transferProgress) checkEnd() *Error {
	p.endAttempt()

	hasSucceeded := (p.isWhole && !p.hasGap) || p.isEarly
	hasFailed := !p.hasRecords || (p.isTransfer && !hasSucceeded)
	if p.failure != nil && hasFailed {
		return p.failure
	}

	if p.lacksEnd {
		failure := token{line: p.lastLine, column: 1}.errorf("the transfer is incomplete: no final SOA record follows this line; " +
			"transfer the zone again or, if you have shortened the file yourself, repeat the SOA record at its end")
		failure.Err = errMisleading
		return failure
	}
	return nil
}

// mayBeCut reports whether a file that checkEnd accepts may still be an incomplete transfer.
func (p *transferProgress) mayBeCut() bool { return !p.hasEnd && !p.hasDirective }

// addHint extends the error of an entry that may be one half of a record, which an error message
// has split.
func (p *transferProgress) addHint(err error, entry []byte) {
	followsFailure := p.failure != nil && !p.hasRecords

	if e, ok := errors.AsType[*Error](err); ok && (followsFailure || kdigWithinLine().Match(entry)) {
		e.What += "; if an error message of a transfer has split this record, transfer the zone again"
	}
}

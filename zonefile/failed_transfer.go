package zonefile

import (
	"regexp"
	"strings"
)

// These match the comments with which dig and kdig report that a transfer broke off. The patterns
// include the punctuation of these programs, since a user's comment may start with the same words.
var (
	digFailure = regexp.MustCompile(strings.Join([]string{
		`^; Transfer failed\.\s*$`,
		`^;; communications error( to \S+)?: `,
		`^;; [Cc]onnection timed out; `,
		`^;; [Cc]onnection to \S+ for \S+ failed: `,
		`^;; no servers could be reached\s*$`,
		`^;; Got bad packet: `,
	}, "|"))
	kdigFailure = regexp.MustCompile(strings.Join([]string{
		`^;; ERROR: (failed to query server|malformed reply packet from|reply verification for) \S+\(\w+\)`,
		`^;; ERROR: server replied with error '`,
	}, "|"))
)

// transferProgress detects a file that is the output of a transfer that broke off.
//
// dig prints errors and records in order, so records after an error are those of another attempt.
// kdig prints errors to standard error, where they overtake its buffered records. After its error,
// only the final SOA record (RFC 5936 section 2.2) shows that another attempt has succeeded.
type transferProgress struct {
	failure     *Error // for the last error message
	isFromKdig  bool   // kdig has printed that message
	hasRecords  bool   // records follow that message
	hasFinalSOA bool   // the last of them repeats the SOA record
}

// addComment notes a line that starts with a semicolon.
func (p *transferProgress) addComment(line []byte, at token) {
	isFromKdig := kdigFailure.Match(line)
	if !isFromKdig && !digFailure.Match(line) {
		return
	}

	failure := at.errorf("the transfer is incomplete: %.100q; "+
		"transfer the zone again or, if the file is complete, remove its error messages", line)
	*p = transferProgress{failure: failure, isFromKdig: isFromKdig}
}

func (p *transferProgress) addRecord() {
	p.hasRecords = true
	p.hasFinalSOA = false
}

func (p *transferProgress) addRepeatedSOA() { p.hasFinalSOA = true }

// checkEnd returns the failure unless a later attempt has succeeded. A part of a zone, such as the
// answer to a query, has no final SOA record.
func (p *transferProgress) checkEnd(isPart bool) *Error {
	needsFinalSOA := p.isFromKdig && !isPart
	if !p.hasRecords || (needsFinalSOA && !p.hasFinalSOA) {
		return p.failure
	}
	return nil
}

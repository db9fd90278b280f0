package record

import "strings"

// This file holds the functions that read the message of a Result. The released encoding that clients
// receive has one text for the detail and the advice, without the ReasonNumber. That text is also all
// that is known of a result below CorrectedLevel, and of a Refusal by the leader.
//
// The answers affect only what is displayed. Decide everything else by Status and Cause.

// HasSerialWarning reports whether Reason is ReasonWarnSerial. Callers that write an SOA record without
// choosing its serial expect this note, and hide it.
func (r Result) HasSerialWarning() bool {
	const belowCorrectedLevel = "the serial given is not after the zone's, which was counted up instead"
	return r.Reason == belowCorrectedLevel || r.Reason == NewReason(ReasonWarnSerial).Error()
}

// IsRefusedByOwner reports whether a change was refused because a record has another owner
// (ReasonOtherOwner). Guards have the same Cause.
func (r Result) IsRefusedByOwner() bool {
	return r.Cause == CauseGuard && strings.Contains(r.Reason, "override the owner")
}

// Message contains the parts of a text of the form "what is wrong; how to fix it".
type Message struct {
	Detail string // what was attempted, and what is wrong
	Advice string // for the author of the change; may be empty
}

// ParseMessage splits the reason of a refusal.
func ParseMessage(text string) (m Message) {
	m.Detail, m.Advice, _ = strings.Cut(text, "; ")
	return m
}

// WithoutCommands returns a message without its last clauses, from the first one on that recommends
// a command or a flag. Graphical clients show this form.
func WithoutCommands(text string) string {
	for _, hint := range [...]string{"`eider ", ": eider ", "--force"} {
		before, _, found := strings.Cut(text, hint)
		clause := max(strings.LastIndex(before, "; "), strings.LastIndex(before, ". "), strings.LastIndex(before, ", or "))
		switch {
		case found && clause > 0:
			text = before[:clause]
		case found && hint[0] == ':': // the command follows a colon in the first clause
			text = before
		}
	}
	return text
}

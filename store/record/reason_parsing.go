package record

import "strings"

// The state machine returns a refusal or a warning as a number with arguments (Result.Coded), and
// FormatReasons adds the message. Within the node, the code therefore says which reason a result has.
// Only the message is known
//   - of a Refusal by the leader, which never reaches the state machine,
//   - of a result that a client has received (Result.WithoutCodes), and
//   - after a node has reworded a reason or added a note to it.
//
// ParseMessage reads such a message. Its answers affect only what is displayed. Decide everything else by
// Status and Cause.

// HasSerialWarning reports whether the reason is [ReasonWarnSerial]. Callers that write an SOA record without
// choosing its serial expect this note, and hide it.
func (r Result) HasSerialWarning() bool { return r.reasonNumber() == ReasonWarnSerial }

// IsRefusedByOwner reports whether a change was refused because a record has another owner
// ([ReasonOtherOwner]). Guards have the same Cause.
func (r Result) IsRefusedByOwner() bool {
	return r.Cause == CauseGuard && r.reasonNumber() == ReasonOtherOwner
}

// reasonNumber returns the number of the reason, or 0 if there is none or it is unknown.
func (r Result) reasonNumber() ReasonNumber {
	// If a node has changed the message, the code no longer describes it. A caller that hides the
	// warning about the serial must not hide a note that has replaced it.
	if r.Coded != "" && r.Reason == formatCoded(r.Cause, r.Coded) {
		return decodeReason(r.Coded).Number
	}
	return ParseMessage(r.Reason).Number
}

// Message contains the parts of a text of the form "what is wrong; how to fix it".
type Message struct {
	Detail string       // what was attempted, and what is wrong
	Advice string       // for the author of the change; may be empty
	Number ReasonNumber // [ReasonWarnSerial] or [ReasonOtherOwner], which clients must recognize; otherwise 0
}

// ParseMessage returns the parts of the message of a refusal or a warning.
func ParseMessage(text string) (m Message) {
	m.Detail, m.Advice, _ = strings.Cut(text, "; ")

	switch {
	case text == reasons[ReasonWarnSerial].text:
		m.Number = ReasonWarnSerial
	case strings.Contains(m.Advice, "override the owner"):
		m.Number = ReasonOtherOwner
	}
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

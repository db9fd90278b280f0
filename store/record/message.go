package record

import "strings"

// This file is the only place that takes a message apart. The released encoding of a Result has one
// text for the detail and the advice. That text is all that is known of a result below CorrectedLevel,
// and of a Refusal by the leader. The parts affect only what is displayed; decisions use the Cause.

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
		case found && hint[0] == ':':
			text = before
		}
	}
	return text
}

package access

import "time"

// KeyOutcome describes the last DNS updates that one node has received with a TSIG key.
type KeyOutcome struct {
	Key  string    `json:"key"`
	Last time.Time `json:"last"` // of the last message

	// RefusedSince is the time since which the node has refused all messages. It is zero if the last one was accepted.
	RefusedSince time.Time `json:"refused_since,omitzero"`
	Why          string    `json:"why,omitempty"` // the sender of the last message, and the reason for its refusal
}

// IsRefused reports whether the last message was refused.
func (o KeyOutcome) IsRefused() bool { return !o.RefusedSince.IsZero() }

package signer

import (
	"errors"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// UndecryptableKeyText is part of the reason if a change is refused because a key cannot be
// decrypted, for clients that receive only the text.
const UndecryptableKeyText = "does not open"

var errUndecryptable = errors.New(UndecryptableKeyText)

// unusableKeysError refuses a change that contains keys which this node cannot use.
type unusableKeysError struct{ cause error }

func (e unusableKeysError) Error() string { return e.Unwrap().Error() }

func (e unusableKeysError) Unwrap() error {
	return refusalf("%v; the leader needs the `secret_file` with which they were encrypted", e.cause)
}

// UndecryptableKeyReason returns the reason if a preview was refused because a key cannot be
// decrypted, and otherwise "".
func UndecryptableKeyReason(res record.Result) string {
	switch {
	case res.Cause == record.CauseKey:
		return res.Reason
	case res.Cause != record.CauseRule || !strings.Contains(res.Reason, UndecryptableKeyText):
		return ""
	}
	// Releases up to 0.4.0 send only a text, which ends with advice about the leader.
	reason, _, _ := strings.Cut(res.Reason, "; the leader needs")
	reason, _, _ = strings.Cut(reason, "; the node that leads needs")
	return reason
}

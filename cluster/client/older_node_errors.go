package client

import (
	"bytes"
	"errors"
	"strings"
)

// Nodes of older releases report these errors only as text, which therefore cannot change any more.

// IsUnsupportedLine reports whether the reason in the response to a line means that the node is too
// old for its verb or options.
func IsUnsupportedLine(reason string) bool {
	return strings.HasPrefix(reason, `"SET" is no verb`) || strings.HasPrefix(reason, `"TTL" is no verb`) ||
		strings.HasPrefix(reason, "BEGIN takes nothing")
}

// IsUnsupportedChange reports whether a node is too old to decode a proposed change.
func IsUnsupportedChange(err error) bool {
	var refused *RequestError
	return errors.As(err, &refused) && strings.Contains(refused.Text, "this build knows")
}

// isMuxNotFound reports whether body is the response of http.ServeMux to an unknown path.
func isMuxNotFound(body []byte) bool { return bytes.Contains(body, []byte("page not found")) }

// withoutFirstStep returns the detail of an error about a Transaction with one step, for a response
// without the member "problems".
func withoutFirstStep(text string) string { return strings.TrimPrefix(text, "ops[0]: ") }

package api

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
)

// checkExpected returns status 412 if a request would replace another value than the one that its client has seen.
// The zero value means that the subject does not exist, and a nil expected sets no condition. Call it on the state
// from which the change is built, since the change is refused if that is outdated.
func checkExpected[T any](subject string, expected *T, current T) error {
	if expected == nil || haveSameJSON(*expected, current) {
		return nil
	}

	var absent T
	event := "was changed in the meantime"
	switch {
	case haveSameJSON(*expected, absent):
		event = "already exists"
	case haveSameJSON(current, absent):
		event = "was removed in the meantime"
	}
	return endpoint.Errorf(http.StatusPreconditionFailed, "%s %s, so nothing was changed; read it again", subject, event)
}

// haveSameJSON reports whether a client cannot tell two values apart.
func haveSameJSON(a, b any) bool {
	first, firstErr := json.Marshal(a)
	second, secondErr := json.Marshal(b)
	return firstErr == nil && secondErr == nil && bytes.Equal(first, second)
}

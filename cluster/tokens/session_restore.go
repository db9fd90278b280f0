package tokens

import (
	"fmt"
	"slices"
	"time"
)

// A restored user or token makes its sessions valid again, since these are signed cookies. The list
// of sessions is therefore restored with them: it has the sessions that were ended.

// sessionKey identifies an entry of the list of sessions.
func sessionKey(s ListedSession) string {
	if s.ID != "" || s.Session == nil {
		return s.ID
	}
	return fmt.Sprintf("%s before %s", s.Session.Name, time.Unix(0, s.NotBefore).UTC().Format(time.RFC3339Nano))
}

// mergeSessions returns the saved entries that are missing, except for sessions that were ended
// since by a "not before" time. Listing these would make them valid again.
func mergeSessions(current, saved []ListedSession, _ bool) (missing []ListedSession, _ []string) {
	isListed, ended := map[string]bool{}, sessionIndex{notBefore: map[identity]int64{}}
	for _, s := range current {
		isListed[sessionKey(s)] = true
		if s.Session != nil {
			ended.notBefore[s.Session.identity()] = max(ended.notBefore[s.Session.identity()], s.NotBefore)
		}
	}
	return slices.DeleteFunc(saved, func(s ListedSession) bool {
		return isListed[sessionKey(s)] || s.ID != "" && ended.hasEnded(s.ID, s.Session)
	}), nil
}

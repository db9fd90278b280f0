package accounts

import (
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
)

// credential returns the Credential of a caller that authenticate has returned. sessionID is empty
// if the caller has no session.
func (m *Manager) credential(caller operator.Caller, sessionID string, authenticate func() (operator.Caller, error)) operator.Credential {
	if !m.HasAccounts() {
		return nil
	}
	return func() ([]record.Precondition, error) {
		// Preconditions are read first, so that they fail after any change that authenticate misses.
		var pre []record.Precondition
		switch {
		case caller.Token != "":
			pre = append(pre, m.opts.Tokens.Unchanged(caller.Token))
		case caller.Certificate != nil:
			pre = append(pre, m.opts.Tokens.RevocationsUnchanged())
		case caller.Person != "" && !strings.HasPrefix(caller.Person, tokens.SSOPrefix):
			pre = append(pre, m.users.Unchanged(caller.Person))
		}
		if sessionID != "" {
			pre = append(pre, m.sessionList.Unchanged(sessionID))
		}
		current, err := authenticate()
		switch {
		case err != nil:
			return nil, fmt.Errorf("%w: %w", operator.ErrRevoked, err)
		case current.Role != caller.Role && current.Role != tokens.Admin:
			return nil, fmt.Errorf("%w: %s now has the role %s", operator.ErrDemoted, caller.Who, current.Role)
		}
		return pre, nil
	}
}

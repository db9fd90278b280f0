// Package callers has what all interfaces know about a caller: its role, and what identifies its credential.
// Package tokens stores and verifies the credentials.
package callers

import "fmt"

// Role determines the permissions of a token or user.
type Role string

// The roles.
const (
	Admin   Role = "admin"   // all operations
	Read    Role = "read"    // reads zones and the state of the cluster
	Metrics Role = "metrics" // only reads metrics
	Rules   Role = "rules"   // only operations that access rules allow

	// FactorRequired is the temporary role of users who must set up a second factor first, and can
	// do nothing else. It cannot be assigned.
	FactorRequired Role = "unready"
)

// ParseRole parses a role that can be assigned to a token.
func ParseRole(text string) (Role, error) {
	switch r := Role(text); r {
	case Admin, Read, Metrics, Rules:
		return r, nil
	}
	return "", fmt.Errorf("invalid role %q; valid roles: admin, read, metrics, rules", text)
}

package node

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/auth/oidc"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

// requiresFactor reports whether users with a role need a second factor.
func (n *Node) requiresFactor(role callers.Role) bool {
	switch n.activeConfig().config.SecondFactor {
	case config.FactorAdmins:
		return role == callers.Admin
	case config.FactorEveryone:
		return true
	}
	return false
}

// openIDRole returns the role, the access rule groups and the session duration for the groups that
// the identity provider reports.
func (n *Node) openIDRole(groups []string) (role callers.Role, ruleGroups []string, session time.Duration) {
	o := &n.activeConfig().config.OpenID
	roleName, ruleGroups := o.RoleOf(groups)
	return callers.Role(roleName), ruleGroups, o.Session
}

// openIDRuleGroups returns the groups of the identity provider that access rules may name.
func (n *Node) openIDRuleGroups() (groups []string) {
	for group, role := range n.activeConfig().config.OpenID.Roles {
		if callers.Role(role) == callers.Rules {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}

// newOpenIDClient returns the client of the configured identity provider, or nil.
func newOpenIDClient(o *config.OpenID) *oidc.Client {
	if o.Issuer == "" {
		return nil
	}
	return oidc.New(oidc.Options{
		Issuer:     o.Issuer,
		ClientID:   o.ClientID,
		SecretFile: o.SecretFile,
		Name:       o.Name,
		Groups:     o.Groups,
		Scopes:     o.Scopes,
	})
}

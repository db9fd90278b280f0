package api

import (
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
)

// rrsetPermissions lists who can change an RRset.
type rrsetPermissions struct {
	Zone   string           `json:"zone"`
	Rules  []permissionRule `json:"rules"`  // access rules that allow it, for all clients or in a view
	Tokens []tokens.Token   `json:"tokens"` // tokens of role admin, which can change everything
	Users  []tokens.User    `json:"people"` // users of role admin
}

// permissionRule is an access rule and the flags of `eider acl add` that create it.
type permissionRule struct {
	Rule access.Rule `json:"rule"`
	Text string      `json:"text"`
}

func getRRsetPermissions(c *endpoint.Call) error {
	owner, t, err := parseOwnerAndType(c.R.URL.Query().Get("name"), c.R.URL.Query().Get("type"))
	if err != nil {
		return err
	}

	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	zone, err := endpoint.ZoneContaining(view, owner, t)
	if err != nil {
		return err
	}

	allTokens, err := c.Admin.Tokens()
	if err != nil {
		return endpoint.AccessError(err)
	}
	users, err := c.Admin.Users()
	if err != nil {
		return endpoint.AccessError(err)
	}

	out := rrsetPermissions{Zone: zone.String(), Rules: []permissionRule{}, Tokens: []tokens.Token{}, Users: []tokens.User{}}

	// Rules have no effect for these tokens and users.
	idleTokens := map[string]bool{}
	idleUsers := map[string]bool{}

	for _, token := range allTokens {
		isExpired := token.Expired(time.Now())
		idleTokens[token.Name] = token.Role != callers.Rules || isExpired
		if token.Role == callers.Admin && !isExpired {
			out.Tokens = append(out.Tokens, token)
		}
	}
	for _, user := range users {
		idleUsers[user.Name] = user.Role != callers.Rules
		if user.Role == callers.Admin && user.Password {
			out.Users = append(out.Users, user)
		}
	}

	for _, r := range c.Rules(view).RulesChanging(zone, owner, t) {
		if !idleTokens[r.Token] && !idleUsers[r.User] {
			out.Rules = append(out.Rules, permissionRule{r, audit.RuleText(&r)})
		}
	}

	return c.WriteJSON(http.StatusOK, out)
}

package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
)

// accessError returns the HTTP error for an error about tokens, users or access rules.
func accessError(err error) error {
	var httpErr *httpError
	if errors.As(err, &httpErr) {
		return err
	}
	var noToken *tokens.NotFoundError
	var noUser *tokens.NoUserError
	if errors.As(err, &noToken) || errors.As(err, &noUser) {
		return httpErrorf(http.StatusNotFound, "Not Found: %v", err)
	}
	return keyError(err)
}

// listRoute returns a route that responds with the result of list. It waits until this node is up
// to date.
func listRoute[T any](path string, role tokens.Role, summary string, list func(Backend) ([]T, error)) *apiRoute {
	return newRoute(http.MethodGet, path, role, summary, nil, nil, []T{}, http.StatusOK, func(c *call) error {
		view, err := c.openView()
		if err != nil {
			return err
		}
		view.Close()
		out, err := list(c.s.backend)
		if err != nil {
			return accessError(err)
		}
		return c.writeJSON(http.StatusOK, out)
	})
}

// noBody stands for an empty request or response body.
type noBody struct{}

// actionRoute returns a route for administrators that passes the request body to action and
// responds with its result.
func actionRoute[In, Out any](method, path, summary string, status int, action func(context.Context, *call, In) (Out, error)) *apiRoute {
	var requestBody, responseBody any
	if v := any(*new(In)); v != any(noBody{}) {
		requestBody = v
	}
	if status != http.StatusNoContent {
		responseBody = *new(Out)
	}
	return newRoute(method, path, tokens.Admin, summary, nil, requestBody, responseBody, status, func(c *call) error {
		var in In
		if c.r.Method == http.MethodPost && c.r.ContentLength != 0 {
			if err := c.readJSON(&in); err != nil {
				return err
			}
		}
		ctx, cancel := c.writeContext()
		defer cancel()
		out, err := action(admin.WithCaller(ctx, c.caller), c, in)
		if err != nil {
			return accessError(err)
		}
		if status == http.StatusNoContent {
			return c.noContent()
		}
		return c.writeJSON(status, out)
	})
}

// tokenBody is the request to create a token.
type tokenBody struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	Life    string `json:"life"` // for example "2160h"; empty: never expires
	WaitAll bool   `json:"wait_all"`
}

func addToken(ctx context.Context, c *call, in tokenBody) (admin.NewToken, error) {
	return c.s.backend.AddToken(ctx, admin.NewToken{Name: in.Name, Role: tokens.Role(in.Role), Life: in.Life, WaitAll: in.WaitAll})
}

func removeToken(ctx context.Context, c *call, _ noBody) (noBody, error) {
	_, err := c.s.backend.RemoveToken(ctx, c.r.PathValue("name"))
	return noBody{}, err
}

// userBody is the request to create a user.
type userBody struct {
	Name string `json:"name"`
	Role string `json:"role"` // admin, read or rules
}

func addUser(ctx context.Context, c *call, in userBody) (admin.NewPerson, error) {
	return c.s.backend.AddPerson(ctx, in.Name, tokens.Role(in.Role))
}

func resetUser(ctx context.Context, c *call, _ noBody) (admin.NewPerson, error) {
	return c.s.backend.ResetPerson(ctx, c.r.PathValue("name"))
}

func removeUser(ctx context.Context, c *call, _ noBody) (noBody, error) {
	_, err := c.s.backend.RemovePerson(ctx, c.r.PathValue("name"))
	return noBody{}, err
}

func addRule(ctx context.Context, c *call, in access.Rule) (access.Rule, error) {
	id, _, err := c.s.backend.AddRule(ctx, in)
	in.ID = id
	return in, err
}

func removeRule(ctx context.Context, c *call, _ noBody) (noBody, error) {
	id, err := strconv.Atoi(c.r.PathValue("id"))
	if err != nil {
		return noBody{}, httpErrorf(http.StatusNotFound, "Not Found: invalid rule ID %.40q; it must be a number", c.r.PathValue("id"))
	}
	_, err = c.s.backend.RemoveRule(ctx, id)
	return noBody{}, err
}

// keyBody is the request to create a TSIG key.
type keyBody struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Secret    string `json:"secret"` // base64
}

func addKey(ctx context.Context, c *call, in keyBody) (admin.Key, error) {
	return c.s.backend.AddKey(ctx, c.caller, admin.Key(in))
}

func showKey(ctx context.Context, c *call, _ noBody) (admin.Key, error) {
	name, err := parseZoneID(c.r.PathValue("id"))
	if err != nil {
		return admin.Key{}, err
	}
	return c.s.backend.Key(ctx, c.caller, name)
}

func removeKey(ctx context.Context, c *call, _ noBody) (noBody, error) {
	name, err := parseZoneID(c.r.PathValue("id"))
	if err != nil {
		return noBody{}, err
	}
	return noBody{}, c.s.backend.RemoveKey(ctx, c.caller, name)
}

// rrsetPermissions lists who can change an RRset.
type rrsetPermissions struct {
	Zone   string           `json:"zone"`
	Rules  []permissionRule `json:"rules"`  // access rules that allow it, by DNS UPDATE or with a token of role rules
	Tokens []tokens.Token   `json:"tokens"` // tokens of role admin, which can change everything
	Users  []tokens.User    `json:"people"` // users of role admin
}

// permissionRule is an access rule and the flags of `eider acl add` that create it.
type permissionRule struct {
	Rule access.Rule `json:"rule"`
	Text string      `json:"text"`
}

func (s *Server) getRRsetPermissions(c *call) error {
	owner, t, err := parseOwnerAndType(c.r.URL.Query().Get("name"), c.r.URL.Query().Get("type"))
	if err != nil {
		return err
	}
	view, err := c.openView()
	if err != nil {
		return err
	}
	defer view.Close()
	zone, err := zoneContaining(view, owner, t)
	if err != nil {
		return err
	}
	out := rrsetPermissions{Zone: zone.String(), Rules: []permissionRule{}, Tokens: []tokens.Token{}, Users: []tokens.User{}}
	for _, r := range s.Rules(view).Allowing(access.Update, zone, owner, t) {
		out.Rules = append(out.Rules, permissionRule{r, admin.RuleText(&r)})
	}
	list, err := s.backend.Tokens()
	if err != nil {
		return accessError(err)
	}
	for _, t := range list {
		if t.Role == tokens.Admin && !t.Expired(time.Now()) {
			out.Tokens = append(out.Tokens, t)
		}
	}
	users, err := s.backend.People()
	if err != nil {
		return accessError(err)
	}
	for _, p := range users {
		if p.Role == tokens.Admin && p.Password {
			out.Users = append(out.Users, p)
		}
	}
	return c.writeJSON(http.StatusOK, out)
}

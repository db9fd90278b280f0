package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// withFeature wraps the handler of a route about keys, access rules, tokens or users. It returns
// 404 on nodes that do not have the settings.
func withFeature(name string, available func(*Server) bool, next handler) handler {
	return func(s *Server, r *request) (any, error) {
		if !available(s) {
			return nil, &StatusError{http.StatusNotFound, name + " are not available on this node"}
		}
		result, err := withTimeout(next)(s, r)
		if errors.As(err, new(*access.NotFoundError)) || errors.As(err, new(*tokens.NotFoundError)) ||
			errors.As(err, new(*tokens.NoUserError)) {
			return nil, withStatus(http.StatusNotFound, err)
		}
		return result, changeError(http.StatusBadRequest, err)
	}
}

func withAccess(next handler) handler {
	return withFeature("keys and access rules", func(s *Server) bool { return s.accessOps.access != nil }, next)
}

func withAccounts(name string, next handler) handler {
	return withFeature(name, (*Server).HasAccounts, next)
}

func withWeb(next handler) handler {
	return withFeature(`the web interface ("http_loc" in the configuration) and sign-in links`, (*Server).HasWeb, next)
}

func changedResponse(res record.Result, err error) (any, error) {
	return client.Changed{Index: res.Index}, err
}

func (o *accessOps) getKeys(*request) (any, error) { return o.Keys() }

// decodeKey returns the body of a request. Its errors never contain the secret.
func decodeKey(r *request) (in client.Key, err error) {
	if err := r.decode(&in); err != nil {
		if body, ok := errors.AsType[*route.BodyError](err); ok {
			return in, body
		}
		return in, errors.New("invalid key: expected a JSON object with name, algorithm and secret")
	}
	return in, nil
}

func (o *accessOps) postRotateKey(r *request) (any, error) {
	in, err := decodeKey(r)
	if err != nil {
		return nil, err
	}
	key, err := o.rotatedKey(in)
	if err != nil {
		return nil, err
	}
	return changedResponse(o.access.ReplaceKey(r.Context(), key))
}

func (o *accessOps) postKey(r *request) (any, error) {
	in, err := decodeKey(r)
	if err != nil {
		return nil, err
	}
	key, err := parseKey(in)
	if err != nil {
		return nil, err
	}
	return changedResponse(o.access.AddKey(r.Context(), key))
}

func (o *accessOps) postRemoveKey(r *request) (any, error) {
	name, err := record.ParseName(r.query.Get("name"))
	if err != nil {
		return nil, err
	}
	return changedResponse(o.access.RemoveKey(r.Context(), name))
}

func (o *accessOps) getKey(r *request) (any, error) {
	name, err := record.ParseName(r.query.Get("name"))
	if err != nil {
		return nil, err
	}
	return o.Key(r.Context(), r.caller(), name)
}

func (o *accessOps) getRules(*request) (any, error) {
	return o.Rules()
}

func (o *accessOps) postRule(r *request) (any, error) {
	var rule access.Rule
	if err := r.decode(&rule); err != nil {
		return nil, fmt.Errorf("access rule: %w", err)
	}
	ctx, err := WithRuleOptions(r.Context(), r.query)
	if err != nil {
		return nil, err
	}
	id, res, err := o.AddRule(ctx, rule)
	return client.Changed{Index: res.Index, Rule: id}, err
}

func (o *accessOps) postRemoveRule(r *request) (any, error) {
	id, err := strconv.Atoi(r.query.Get("id"))
	if err != nil {
		return nil, errors.New("invalid rule ID; `eider acl list` shows the IDs")
	}
	if _, err := url.ParseQuery(r.URL.RawQuery); err != nil { // without zone or expect, more would be removed
		return nil, fmt.Errorf("invalid query: %w; nothing was changed", err)
	}
	res, err := o.RemoveRuleWith(r.Context(), id, r.query)
	if errors.Is(err, access.ErrOtherRule) {
		err = withStatus(http.StatusPreconditionFailed, err)
	}
	return changedResponse(res, err)
}

func (ar *accountRoutes) getTokens(*request) (any, error) { return ar.accounts.Tokens() }

func (ar *accountRoutes) postToken(r *request) (any, error) {
	var in struct { // other fields of NewToken, such as Expires, would be ignored and are therefore refused
		Name string
		Role callers.Role
		Life string
		Wait bool `json:"wait_all"`
	}
	decoder := json.NewDecoder(route.NewJSONReader(r.Body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&in); err != nil {
		return nil, fmt.Errorf("invalid token: expected a JSON object with name, role and life: %w", err)
	}
	return ar.accounts.AddToken(r.Context(), accounts.NewToken{Name: in.Name, Role: in.Role, Life: in.Life, WaitAll: in.Wait})
}

func (ar *accountRoutes) postRemoveToken(r *request) (any, error) {
	return changedResponse(ar.accounts.RemoveToken(r.Context(), r.query.Get("name")))
}

func (ar *accountRoutes) getUsers(*request) (any, error) { return ar.accounts.Users() }

func (ar *accountRoutes) postUser(r *request) (any, error) {
	var in accounts.NewUser
	if err := r.decode(&in); err != nil {
		return nil, fmt.Errorf("invalid user: expected a JSON object with name and role: %w", err)
	}
	return ar.accounts.AddUser(r.Context(), in.Name, in.Role)
}

func (ar *accountRoutes) postResetUser(r *request) (any, error) {
	return ar.accounts.ResetUser(r.Context(), r.query.Get("name"))
}

func (ar *accountRoutes) postRemoveUser(r *request) (any, error) {
	return changedResponse(ar.accounts.RemoveUser(r.Context(), r.query.Get("name")))
}

func (ar *accountRoutes) postWebLink(r *request) (any, error) { return ar.accounts.NewLink(r.caller()) }

package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/admin/timeline"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/internal/connect"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// listRoute returns a route that responds with the result of list. It waits until this node is up
// to date.
func listRoute[T any](path string, role callers.Role, summary string, list func(*admin.Server) ([]T, error)) *endpoint.Route {
	return endpoint.NewRoute(http.MethodGet, path, role, summary, nil, nil, []T{}, http.StatusOK, func(c *endpoint.Call) error {
		if err := c.CatchUp(); err != nil {
			return err
		}
		out, err := list(c.Admin)
		if err != nil {
			return endpoint.AccessError(err)
		}
		return c.WriteJSON(http.StatusOK, out)
	}).SkipLeaderCheck()
}

// listKeys returns the TSIG keys, each with the number of zone settings that use it.
func (s *Server) listKeys(server *admin.Server) ([]access.KeyInfo, error) {
	keys, err := server.Keys()
	if err != nil || s.KeyUses == nil {
		return keys, err
	}

	uses := s.KeyUses()
	for i := range keys {
		keys[i].Settings = uses[keys[i].Name]
	}
	return keys, nil
}

// noBody stands for an empty request or response body.
type noBody = client.NoBody

// actionRoute returns a route for administrators that passes the request body to action and
// responds with its result.
func actionRoute[In, Out any](
	method, path, summary string, status int, action func(context.Context, *endpoint.Call, In) (Out, error),
) *endpoint.Route {
	return handleAction(route.Route{Method: method, Path: path, Role: callers.Admin, Summary: summary, Status: status}, action)
}

// declaredAction is actionRoute for a route of package client.
func declaredAction[In, Out any](
	r client.JSONRoute[In, Out], action func(context.Context, *endpoint.Call, In) (Out, error),
) *endpoint.Route {
	return handleAction(*r.Route, action)
}

// handleAction returns a route with the body types of action, and a handler that calls it.
func handleAction[In, Out any](r route.Route, action func(context.Context, *endpoint.Call, In) (Out, error)) *endpoint.Route {
	if v := any(*new(In)); v != any(noBody{}) {
		r.In = v
	}
	if r.Status != http.StatusNoContent {
		r.Out = *new(Out)
	}

	handled := endpoint.Handle(&r, func(c *endpoint.Call) error {
		var in In
		if r.In != nil && c.R.ContentLength != 0 {
			if err := c.ReadJSON(&in); err != nil {
				return err
			}
		}

		ctx, cancel := c.WriteContext()
		defer cancel()

		// In a dry run, run gets another Call: that of a sandbox.
		var out Out
		run := func(c *endpoint.Call) (err error) {
			if out, err = action(ctx, c, in); err != nil {
				return endpoint.AccessError(err)
			}
			return nil
		}
		if endpoint.IsPreview(c.R) {
			return c.PreviewInSandbox(run)
		}
		if err := run(c); err != nil {
			return err
		}

		c.WriteWarnings()
		if r.Status == http.StatusNoContent {
			return c.NoContent()
		}
		return c.WriteJSON(r.Status, out)
	})

	if r.Method == http.MethodGet {
		return handled
	}
	return handled.Once(replayFor(r.Out))
}

// previewedRoute is actionRoute with the parameter dry_run, which runs action in a sandbox.
func previewedRoute[In, Out any](
	method, path, summary string, status int, action func(context.Context, *endpoint.Call, In) (Out, error),
) *endpoint.Route {
	return actionRoute(method, path, summary, status, action).WithSandbox()
}

// tokenBody is the request to create a token.
type tokenBody struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	Life    string `json:"life"` // for example "90d"; empty or "never": does not expire
	WaitAll bool   `json:"wait_all"`
}

func addToken(ctx context.Context, c *endpoint.Call, in tokenBody) (accounts.NewToken, error) {
	return c.Admin.AddToken(ctx, accounts.NewToken{Name: in.Name, Role: callers.Role(in.Role), Life: in.Life, WaitAll: in.WaitAll})
}

func removeToken(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	_, err := c.Admin.RemoveToken(ctx, c.R.PathValue("name"))
	return noBody{}, err
}

// userBody is the request to create a user.
type userBody struct {
	Name string `json:"name"`
	Role string `json:"role"` // admin, read or rules
}

func addUser(ctx context.Context, c *endpoint.Call, in userBody) (accounts.NewUser, error) {
	return c.Admin.AddUser(ctx, in.Name, callers.Role(in.Role))
}

func resetUser(ctx context.Context, c *endpoint.Call, _ noBody) (accounts.NewUser, error) {
	return c.Admin.ResetUser(ctx, c.R.PathValue("name"))
}

func removeUser(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	_, err := c.Admin.RemoveUser(ctx, c.R.PathValue("name"))
	return noBody{}, err
}

func removeRuleRoute(path, summary string) *endpoint.Route {
	r := previewedRoute(http.MethodDelete, endpoint.EiderPath+path, summary, http.StatusNoContent, removeRule)
	r.Query = append(r.Query, parameters.ExpectedRule, parameters.RuleConsent)
	return r
}

func ruleID(c *endpoint.Call) (int, error) {
	id, err := strconv.Atoi(c.R.PathValue("id"))
	if err != nil {
		return 0, endpoint.NotFoundf("invalid rule ID %.40q; it must be a number", c.R.PathValue("id"))
	}
	return id, nil
}

func removeRule(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	id, err := ruleID(c)
	if err != nil {
		return noBody{}, err
	}

	q := c.R.URL.Query()
	if zone := c.R.PathValue("zone"); zone != "" {
		apex, err := endpoint.ParseZoneID(zone)
		if err != nil {
			return noBody{}, err
		}
		q.Set("zone", apex.String())
	}

	if !q.Has("zone") && !q.Has("expect") && !q.Has("force") {
		_, err = c.Admin.RemoveRule(ctx, id)
	} else {
		_, err = c.Admin.RemoveRuleWith(ctx, id, q)
	}
	return noBody{}, err
}

// keyBody is the request to create a TSIG key.
type keyBody struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Secret    string `json:"secret"` // base64
}

// checkBatchSize refuses an empty list, and one whose items the audit log would not all name.
func checkBatchSize(field string, items int) error {
	if items == 0 || items > audit.MaxNamedOps {
		return endpoint.InvalidField(field, "%d items; send 1 to %d in each request", items, audit.MaxNamedOps)
	}
	return nil
}

func importKeys(ctx context.Context, c *endpoint.Call, in client.KeyList) (client.Changed, error) {
	if err := checkBatchSize("keys", len(in.Keys)); err != nil {
		return client.Changed{}, err
	}
	return c.Admin.AddKeys(ctx, c.Caller, in.Keys)
}

func importRules(ctx context.Context, c *endpoint.Call, in client.RuleList) (client.Changed, error) {
	if err := checkBatchSize("rules", len(in.Rules)); err != nil {
		return client.Changed{}, err
	}
	return c.Admin.AddRules(ctx, in.Rules)
}

func addKey(ctx context.Context, c *endpoint.Call, in keyBody) (client.Key, error) {
	return c.Admin.AddKey(ctx, c.Caller, client.Key(in))
}

// keyName parses the name of a key in the path. Keys are added without a conversion of
// internationalized names, since the other side must have the same bytes.
func keyName(c *endpoint.Call) (record.Name, error) {
	id := c.R.PathValue("id")
	if view, err := c.Admin.LocalView(); err == nil {
		defer view.Close()
		if raw, err := record.ParseName(endpoint.DecodeID(id)); err == nil && access.HasKey(view, raw) {
			return raw, nil
		}
	}
	return endpoint.ParseZoneID(id)
}

func showKey(ctx context.Context, c *endpoint.Call, _ noBody) (client.Key, error) {
	name, err := keyName(c)
	if err != nil {
		return client.Key{}, err
	}
	return c.Admin.Key(ctx, c.Caller, name)
}

// keyRotation is the request to rotate a TSIG key.
type keyRotation struct {
	Algorithm string `json:"algorithm"`
	Secret    string `json:"secret"` // base64
}

func rotateKey(ctx context.Context, c *endpoint.Call, in keyRotation) (client.Key, error) {
	if err := c.CatchUp(); err != nil { // the defaults come from the present key
		return client.Key{}, err
	}
	name, err := keyName(c)
	if err != nil {
		return client.Key{}, err
	}
	return c.Admin.RotateKey(ctx, c.Caller, client.Key{Name: name.String(), Algorithm: in.Algorithm, Secret: in.Secret})
}

func removeKey(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	name, err := keyName(c)
	if err != nil {
		return noBody{}, err
	}
	return noBody{}, c.Admin.RemoveKey(ctx, c.Caller, name)
}

func removeLostFactor(ctx context.Context, c *endpoint.Call, _ noBody) (client.Changed, error) {
	res, err := c.Admin.RemoveLostFactor(ctx, c.R.PathValue("name"))
	return client.Changed{Index: res.Index}, err
}

func getStolenKeys(c *endpoint.Call, _ store.Reader) error {
	keys, err := c.Admin.StolenKeys()
	if err != nil {
		return endpoint.KeyError(err)
	}
	return c.WriteJSON(http.StatusOK, keys)
}

func acceptStolenKeys(ctx context.Context, c *endpoint.Call, in client.StolenKeySelection) (client.Changed, error) {
	if in.All == (len(in.IDs) > 0) { // both or neither
		return client.Changed{}, endpoint.Invalidf(`specify either "ids" or "all"`)
	}

	res, err := c.Admin.AcceptStolenKeys(ctx, in.IDs)
	return client.Changed{Index: res.Index}, err
}

func getKeytabs(c *endpoint.Call, view store.Reader) error {
	entries, err := c.Admin.Keytabs(view)
	if err != nil {
		return endpoint.AccessError(err)
	}
	return c.WriteJSON(http.StatusOK, entries)
}

func importKeytab(ctx context.Context, c *endpoint.Call, in client.KeytabFile) (client.ImportedKeytab, error) {
	return c.Admin.ImportKeytab(ctx, in.Keytab)
}

func removeKeytab(ctx context.Context, c *endpoint.Call, in client.KeytabSelection) (client.Changed, error) {
	res, err := c.Admin.RemoveKeytab(ctx, in)
	return client.Changed{Index: res.Index}, err
}

func listClients(*admin.Server) ([]connect.Client, error) { return connect.Clients, nil }

func connectRoute() *endpoint.Route {
	r := declaredAction(client.RouteConnect, connectClient).WithSandbox()
	r.Query = append(r.Query, parameters.RuleConsent)
	return r
}

func connectClient(ctx context.Context, c *endpoint.Call, in client.ConnectRequest) (client.Connection, error) {
	ctx, err := admin.WithRuleOptions(ctx, c.R.URL.Query())
	if err != nil {
		return client.Connection{}, err
	}

	out, err := connect.Connect(ctx, c.Admin, in)
	if instance, ok := errors.AsType[*connect.InstanceError](err); ok {
		return out, endpoint.Existsf("%v", instance)
	}
	if err == nil && in.After == "" {
		awaitNewSecret(ctx, c, out.Index)
	}
	return out, err
}

func disconnectClient(ctx context.Context, c *endpoint.Call, in client.DisconnectRequest) (client.Disconnection, error) {
	return connect.Disconnect(ctx, c.Admin, in)
}

func getRevocations(c *endpoint.Call, view store.Reader) error {
	return c.WriteJSON(http.StatusOK, tokens.Revocations(view))
}

func revokeCertificate(ctx context.Context, c *endpoint.Call, in client.CertificateSelection) (client.Changed, error) {
	res, err := c.Admin.RevokeCertificates(ctx, in.Operator, in.Serial)
	return client.Changed{Index: res.Index}, err
}

func rotateToken(ctx context.Context, c *endpoint.Call, in accounts.TokenRotation) (accounts.NewToken, error) {
	out, err := c.Admin.RotateToken(ctx, c.R.PathValue("name"), in)
	if err == nil {
		awaitNewSecret(ctx, c, out.Index)
	}
	return out, err
}

// awaitNewSecret waits for the other nodes, since a program may send a new secret to any of them at once.
func awaitNewSecret(ctx context.Context, c *endpoint.Call, index uint64) {
	if c.Admin.IsSandbox() {
		return
	}

	waiting, cancel := context.WithTimeout(ctx, endpoint.MaxServedWait)
	defer cancel()
	if _, behind := c.Admin.Served(waiting, index); len(behind) > 0 {
		operator.Warn(ctx, "these nodes refuse the new secret until they have caught up: "+strings.Join(behind, " "))
	}
}

func setUserRole(ctx context.Context, c *endpoint.Call, in client.RoleChange) (client.Changed, error) {
	res, err := c.Admin.SetUserRole(ctx, c.R.PathValue("name"), callers.Role(in.Role), callers.Role(in.Expect))
	if errors.Is(err, tokens.ErrOtherRole) {
		err = endpoint.Errorf(http.StatusPreconditionFailed, "%v", err)
	}
	return client.Changed{Index: res.Index}, err
}

// replayFor returns the response of an action to a repeated request (endpoint.Route.Once), by the type of
// its body. The cluster stores no responses, so a secret is sent only once.
func replayFor(out any) func(*endpoint.Call, record.Result) error {
	switch out.(type) {
	case accounts.NewToken:
		return endpoint.AlreadyApplied("only its response had the secret; if that is lost, rotate the token")
	case accounts.NewUser:
		return endpoint.AlreadyApplied("only its response had the link; if that is lost, reset the user")
	case client.Connection:
		return endpoint.AlreadyApplied("only its response had the text; if that is lost, connect the client again")
	case client.Key:
		return endpoint.AlreadyApplied("read the key to get its secret")
	case client.HTTPSResult:
		return replayHTTPS
	case access.Rule:
		return replayRule
	case client.Changed:
		return func(c *endpoint.Call, res record.Result) error {
			return c.WriteJSON(http.StatusOK, client.Changed{Index: res.Index})
		}
	}
	return nil
}

func replayRule(c *endpoint.Call, res record.Result) error {
	view, err := c.Admin.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()

	if rule, ok := timeline.AddedRule(view, res.Index); ok {
		return c.WriteJSON(http.StatusCreated, rule)
	}
	return endpoint.AlreadyApplied("the list of access rules shows its number")(c, res)
}

func replayResult(c *endpoint.Call, res record.Result) error {
	return c.WriteJSON(http.StatusOK, c.NewChangeResult(res, nil))
}

func replaySigning(c *endpoint.Call, _ record.Result) error { return getSigning(c) }

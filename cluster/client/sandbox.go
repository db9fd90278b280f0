package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/history"
)

// SandboxPath is the path of all sandboxes. A request for SandboxPath/ID/PATH is a request for /PATH
// in that sandbox.
const SandboxPath = "/v1/sandboxes"

// SandboxLine, followed by an ID, is the first line of a line connection to a sandbox.
const SandboxLine = "SANDBOX: "

var (
	v1OpenSandbox = addRoute(route.Route{
		Method: http.MethodPost, Path: SandboxPath, Role: callers.Admin, Query: query{timeoutParam}, Out: SandboxInfo{},
		Summary: "open a private copy of the data until the client disconnects; its routes are below " + SandboxPath + "/ID",
	})
	v1SandboxEffect = postJSON[NoBody, Effect](SandboxPath+"/{id}", "effect of all changes in a sandbox", nil)
)

// SandboxInfo is the response that opens a sandbox.
type SandboxInfo struct {
	ID string `json:"id"`
}

// Effect is the effect of all changes in a sandbox.
type Effect struct {
	Diff     []history.ChangeEntry `json:"diff"` // differences in each zone
	Settings []SettingChange       `json:"settings,omitempty"`

	dryrun.Report
}

// SettingChange is a changed setting of a zone. From and To are empty for the default.
type SettingChange struct {
	Zone string `json:"zone"`
	Key  string `json:"key"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Sandbox is a private copy of the data of a node. Changes that are sent to its Client pass through
// the same code as others, and later requests see them, but the cluster does not.
type Sandbox struct {
	Client *Client

	node  *Client
	close func()
}

// OpenSandbox copies the current data, which requires a leader. The deadline of ctx only limits the
// opening. The caller must close the sandbox. CannotPreview recognizes some of the errors.
func (c *Client) OpenSandbox(ctx context.Context) (*Sandbox, error) {
	path := v1OpenSandbox.URL(c.queryParams(ctx, v1OpenSandbox, nil))
	opening, cancelOpening := withGrace(ctx)
	defer cancelOpening()

	lifetime, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(opening, cancel)()
	resp, err := c.Request(lifetime, v1OpenSandbox.Method, path, nil) //nolint:bodyclose // Sandbox.Close closes it
	if err != nil {
		cancel()
		return nil, sandboxError(err)
	}

	node := c.node() // only this one has the sandbox
	s := &Sandbox{node: node, close: func() { cancel(); resp.Body.Close(); c.Close() }}
	var info SandboxInfo
	if err := json.NewDecoder(resp.Body).Decode(&info); err != nil {
		s.Close()
		return nil, fmt.Errorf("%w: reading the node's response: %w", operator.ErrNoLeader, err)
	}

	inside := *node.WithLevel(c.level)
	inside.sandbox = info.ID
	inside.base = c.base + SandboxPath + "/" + url.PathEscape(info.ID)
	s.Client = &inside
	return s, nil
}

// purposeOfWrite distinguishes dry runs from changes. path may include a query string.
func purposeOfWrite(path string) purpose {
	u, err := url.Parse(path)
	if err != nil {
		return toChange
	}

	if u.Path == v1Preview.Path || strings.HasPrefix(u.Path, SandboxPath) || parameters.IsTrue(u.Query().Get(parameters.DryRunName)) {
		return toPreview
	}
	return toChange
}

// sandboxError explains why a sandbox was not opened, and marks the errors that are temporary.
func sandboxError(err error) error {
	refused, isResponse := err.(*RequestError) //nolint:errorlint // Request does not wrap it
	if !isResponse || refused.Status == http.StatusServiceUnavailable {
		return &operator.OutcomeError{Text: err.Error(), Kind: operator.ErrNoLeader}
	}
	return refused
}

// Effect returns the effect of all changes so far.
func (s *Sandbox) Effect(ctx context.Context) (Effect, error) {
	return v1SandboxEffect.call(ctx, s.node, url.Values{"id": {s.Client.sandbox}}, NoBody{})
}

// Close discards the sandbox, and closes the idle connections of the client that has opened it.
func (s *Sandbox) Close() { s.close() }

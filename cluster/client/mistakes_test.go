package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

func TestNamesInTextFormSelectOnlyThemselves(t *testing.T) {
	var query atomic.Value
	c := fakeNode(t, new(atomic.Bool), func(_ http.ResponseWriter, r *http.Request) { query.Store(r.URL.RawQuery) })
	const name = "www.a.test."
	ctx := t.Context()
	for rule, call := range map[string]func(){
		"records of a name": func() { c.Records(ctx, Filter{Name: name}, nil) },
		"records of a zone": func() { c.Records(ctx, Filter{Zone: name}, nil) },
		"changes of a name": func() { c.Changes(ctx, history.Filter{Name: name}, nil) },
		"changes of a zone": func() { c.Changes(ctx, history.Filter{Zone: name}, nil) },
		"owners":            func() { c.Owners(ctx, name) },
		"signing status":    func() { c.DNSSEC(ctx, name) },
		"waiting":           func() { c.Wait(ctx, WaitFor{Zone: name}) },
		"later zones":       func() { c.ZonesAfter(ctx, name, nil) },
		"queries":           func() { c.Tail(ctx, tail.Filter{Zone: name}, nil) },
		"an expected rule":  func() { c.RemoveRuleWith(ctx, 1, RuleRemoval{Zone: name, Expected: "{}"}) },
		"zone of a rule":    func() { c.RemoveRuleWith(ctx, 1, RuleRemoval{Zone: name}) },
	} {
		query.Store("")
		call()
		got := query.Load().(string)
		assert.Contains(t, got, "="+name, "%s: sent %q", rule, got)
	}
	for _, rule := range []access.Rule{{Zone: name}, {Key: name}, {Name: name}} {
		_, err := c.AddRule(ctx, rule)
		assert.ErrorContains(t, err, "record.ParseName", "AddRule(%+v) = %v, want an error that names record.ParseName", rule, err)
	}
}

func TestTokenWithoutTLSStaysOnLoopback(t *testing.T) {
	for address, isRefused := range map[string]bool{
		"192.0.2.1:1": true, "[2001:db8::1]:1": true, "[fe80::1%eth0]:1": true, "127.0.0.2:1": false, "[::1]:1": false, ":1": false,
	} {
		err := NewRemote(address, nil, "token").dialer().Control("tcp", address, nil)
		assert.Equal(t, isRefused, errors.Is(err, errTokenNeedsTLS), "%s: %v", address, err)
	}
	node := fakeNode(t, new(atomic.Bool), nil)
	_, err := NewRemote(node.Addr(), nil, "token").Status(t.Context())
	assert.NoError(t, err)
}

func TestNoCallPanicsIfNodesAreDown(t *testing.T) {
	down := func() *Client { return New(filepath.Join(t.TempDir(), "socket")) }
	arguments := map[reflect.Type]any{
		reflect.TypeFor[context.Context](): t.Context(),
		reflect.TypeFor[*draft.Content]():  new(draft.Content),
		reflect.TypeFor[io.Writer]():       io.Discard,
		reflect.TypeFor[record.Name]():     record.Root,
		reflect.TypeFor[[]record.Change](): []record.Change{{}},
		reflect.TypeFor[func(context.Context, *Client) error](): func(ctx context.Context, c *Client) error {
			_, err := c.Status(ctx)
			return err
		},
	}

	nodes := []*Client{down(), down()}
	for _, c := range []*Client{
		Select(t.Context(), nodes, KnowsLeader).WithFailover(t.Context(), nodes),
		Select(t.Context(), nil, KnowsLeader).WithFailover(t.Context(), nil),
		Selection{Node: down()}.WithFailover(t.Context(), nodes),
	} {
		for i := range reflect.TypeOf(c).NumMethod() {
			method := reflect.ValueOf(c).Method(i)
			signature := method.Type()
			if signature.NumIn() == 0 || signature.In(0) != reflect.TypeFor[context.Context]() {
				continue
			}

			in := make([]reflect.Value, signature.NumIn())
			for j := range in {
				in[j] = reflect.Zero(signature.In(j))
				if value, ok := arguments[signature.In(j)]; ok {
					in[j] = reflect.ValueOf(value)
				}
			}
			if method.Type().IsVariadic() {
				in = in[:len(in)-1]
			}

			out := method.Call(in)
			assert.NotNil(t, out[len(out)-1].Interface(), "%s returned no error", reflect.TypeOf(c).Method(i).Name)
		}

		c.Close()
	}
}

func TestProposalToAnUnavailableNodeMayBeRepeated(t *testing.T) {
	for status, want := range map[int]operator.Outcome{503: operator.NotDone, 401: operator.Failed} {
		c := fakeNode(t, new(atomic.Bool), func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		_, err := c.Propose(t.Context(), []record.Change{{}})
		assert.Equal(t, want, operator.OutcomeOf(err), "status %d", status)
		assert.ErrorAs(t, err, new(*RequestError), "status %d", status)
	}
}

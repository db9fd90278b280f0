package api

import (
	"context"
	"errors"
	"net/http"
	"net/netip"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

func getClientViews(c *endpoint.Call, state store.Reader) error {
	return c.WriteJSON(http.StatusOK, zoneconfig.CountedClientViews(state))
}

func findClientView(state store.Reader, name string) (record.ClientView, bool) {
	for _, v := range zoneconfig.ClientViews(state) {
		if v.Name == name {
			return v, true
		}
	}
	return record.ClientView{}, false
}

func getClientView(c *endpoint.Call, state store.Reader) error {
	name := c.R.PathValue("name")
	view, ok := findClientView(state, name)
	if !ok {
		return endpoint.Errorf(http.StatusNotFound, "view %s does not exist", name)
	}
	out := zoneconfig.ClientViewRecords{ClientView: view, Records: zoneconfig.ListViewRecords(state, name, zoneconfig.MaxViewRecords+1)}
	out.More = len(out.Records) > zoneconfig.MaxViewRecords
	if out.More {
		out.Records = out.Records[:zoneconfig.MaxViewRecords]
	}
	return c.WriteJSON(http.StatusOK, out)
}

// viewBody is the request to create or replace a view. It accepts the format that getClientViews
// returns, so that clients can send back what they read.
type viewBody struct {
	zoneconfig.CountedClientView
	Expect *zoneconfig.CountedClientView `json:"expect,omitempty"` // the view as it was listed, or {} for a new one; 412 if it differs
}

func saveClientView(ctx context.Context, c *endpoint.Call, in viewBody) (record.ClientView, error) {
	var expected *record.ClientView
	if in.Expect != nil {
		expected = &in.Expect.ClientView // a change of its records is not a conflict
	}

	return in.ClientView, c.EditVersioned(ctx, "views", func(state store.Reader) (record.Change, error) {
		current, _ := findClientView(state, in.Name)
		if err := checkExpected("view "+phrase.Truncate(in.Name), expected, current); err != nil {
			return record.Change{}, err
		}
		return zoneconfig.SetClientView(state, in.ClientView)
	})
}

func removeClientView(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	return noBody{}, c.EditVersioned(ctx, "views", func(state store.Reader) (record.Change, error) {
		return zoneconfig.RemoveClientView(state, c.R.PathValue("name"))
	})
}

func getExplanation(c *endpoint.Call) error {
	q := c.R.URL.Query()
	name, err := zonefile.ParseName(q.Get("name"))
	if err != nil {
		return endpoint.InvalidField("name", "%v", err)
	}

	from, err := netip.ParseAddr(q.Get("from"))
	if err != nil {
		return endpoint.InvalidField("from", "invalid address %.40q; for example 192.0.2.1", q.Get("from"))
	}

	var types []record.Type
	if text := q.Get("type"); text != "" {
		t, ok := zonefile.ParseType(text)
		if !ok {
			return endpoint.InvalidField("type", "unknown record type %.40q; for example AAAA", text)
		}
		types = []record.Type{t}
	}

	state, err := c.OpenView()
	if err != nil {
		return err
	}
	defer state.Close()

	out, err := diagnose.ExplainWithExpired(state, c.IsZoneExpired, name, from, types)
	if _, ok := errors.AsType[*access.NotFoundError](err); ok {
		return endpoint.Errorf(http.StatusNotFound, "%v", err)
	}
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, out)
}

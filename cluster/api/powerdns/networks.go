package powerdns

import (
	"net/http"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// In PowerDNS, each network of clients belongs to a view.

// networkList maps client networks to views.
type networkList struct {
	Networks []network `json:"networks"`
}

type network struct {
	Network netip.Prefix `json:"network"`
	View    string       `json:"view"`
}

// networkResponse is a network in the formats of PowerDNS 5.1 and 5.0.
type networkResponse struct {
	network
	networkList
}

// networkBody is the request to assign a network to a view; an empty name removes it from its view.
type networkBody struct {
	View *string `json:"view"`
}

// listNetworks returns the networks of all views, sorted.
func listNetworks(state store.Reader) []network {
	out := []network{}
	for _, v := range zoneconfig.ClientViews(state) {
		for _, p := range v.Prefixes {
			out = append(out, network{p, v.Name})
		}
	}
	slices.SortFunc(out, func(a, b network) int { return a.Network.Compare(b.Network) })
	return out
}

func getNetworks(c *endpoint.Call, state store.Reader) error {
	return c.WriteJSON(http.StatusOK, networkList{listNetworks(state)})
}

// networkParam returns the network in the path.
func networkParam(c *endpoint.Call) (netip.Prefix, error) {
	text := endpoint.DecodeID(c.R.PathValue("ip")) + "/" + c.R.PathValue("prefixlen")
	p, err := netip.ParsePrefix(text)
	if err != nil || p.Addr().Is4In6() {
		return p, endpoint.Invalidf("invalid network %.80s; for example 10.0.0.0/8 or 2001:db8::/32", text)
	}
	return p.Masked(), nil
}

func getNetwork(c *endpoint.Call) error {
	p, err := networkParam(c)
	if err != nil {
		return err
	}
	state, err := c.OpenView()
	if err != nil {
		return err
	}
	defer state.Close()
	for _, n := range listNetworks(state) {
		if n.Network == p {
			return c.WriteJSON(http.StatusOK, networkResponse{n, networkList{[]network{n}}})
		}
	}
	return endpoint.NotFoundf("no view contains the network %v", p)
}

func putNetwork(c *endpoint.Call) error {
	p, err := networkParam(c)
	if err != nil {
		return err
	}

	var body networkBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if body.View == nil {
		return endpoint.Invalidf(`Key 'view' is missing; for example {"view": "office"}, or "" for none`)
	}

	oldView := ""
	ctx, cancel := c.WriteContext()
	defer cancel()
	err = c.EditVersioned(ctx, "views", func(state store.Reader) (record.Change, error) {
		oldView = ""
		for _, n := range listNetworks(state) {
			if n.Network == p {
				oldView = n.View
			}
		}
		return zoneconfig.SetClientViewOfPrefix(state, p, *body.View)
	})
	if err != nil {
		return endpoint.AccessError(err)
	}

	if oldView != "" && oldView != *body.View {
		removeUnusedView(c, oldView)
	}
	return c.NoContent()
}

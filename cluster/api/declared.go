package api

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/internal/connect"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file has the two routes of `eider sync`.

// maxDeclaredPerEdit is the maximum number of objects or zones that one request changes.
const maxDeclaredPerEdit = 256

func getDeclared(c *endpoint.Call) error {
	apexes, err := namesInQuery(c, "zone")
	if err != nil {
		return err
	}

	view, err := openConfirmedView(c)
	if err != nil {
		return err
	}
	defer view.Close()

	state := client.DeclaredState{MayEdit: c.Caller.Role == callers.Admin}
	if len(apexes) == 0 {
		state.Objects = declared.Objects(view)
	}
	for _, apex := range apexes {
		state.Zones = append(state.Zones, declaredZone(view, apex))
	}
	return c.WriteJSON(http.StatusOK, state)
}

func declaredZone(view store.Reader, apex record.Name) client.DeclaredZone {
	zone := client.DeclaredZone{Zone: apex.String()}
	if _, zone.Exists = view.FindZone(apex); zone.Exists {
		zone.Settings = zoneconfig.StoredSettings(view, apex)
	} else {
		_, zone.Restorable = history.LastDeleted(view, apex)
	}
	return zone
}

func postDeclared(c *endpoint.Call) error {
	var in client.DeclaredEdit
	if err := c.ReadJSON(&in); err != nil {
		return err
	}
	if err := checkDeclaredEdit(&in); err != nil {
		return err
	}

	options, err := operator.ParseChangeOptions(c.R.URL.Query())
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}

	ctx, cancel := c.WriteContext()
	defer cancel()
	if ctx, err = withPrivateSecondaries(ctx, in.PrivateSecondaries); err != nil {
		return err
	}

	var out client.DeclaredResult
	switch {
	case len(in.CompareKeys) > 0:
		out.Keys, err = compareDeclaredKeys(c, &in)
	case len(in.Zones) > 0:
		err = editDeclaredZones(ctx, c, in.Zones, options)
	default:
		err = editDeclaredObjects(ctx, c, &in)
	}
	if err != nil {
		return endpoint.AccessError(err)
	}

	c.WriteWarnings()
	return c.WriteJSON(http.StatusOK, out)
}

func checkDeclaredEdit(in *client.DeclaredEdit) error {
	if _, err := declared.ParseOwner(string(in.Owner)); err != nil {
		return endpoint.InvalidField("owner", "%v", err)
	}

	changed := []int{
		len(in.Keys), len(in.Views), len(in.Rules), len(in.Zones), len(in.RemoveKeys), len(in.RemoveViews), len(in.RemoveRules),
	}
	if longest := slices.Max(changed); longest > maxDeclaredPerEdit {
		return endpoint.Invalidf("%d items; send at most %d in each request", longest, maxDeclaredPerEdit)
	}

	given := slices.DeleteFunc(append(changed, len(in.CompareKeys)), func(n int) bool { return n == 0 })
	if len(given) != 1 {
		return endpoint.Invalidf("send exactly one of compare_keys, keys, views, rules, zones, remove_keys, remove_views and remove_rules")
	}
	return nil
}

// withPrivateSecondaries returns a context that accepts the pairs of a file.
func withPrivateSecondaries(ctx context.Context, pairs []client.PrivateSecondary) (context.Context, error) {
	zones := map[netip.AddrPort]map[record.Name]bool{}
	for _, pair := range pairs {
		apex, err := record.ParseName(pair.Zone)
		if err != nil {
			return nil, endpoint.InvalidField("private_secondaries", "%v", err)
		}

		if zones[pair.Secondary] == nil {
			zones[pair.Secondary] = map[record.Name]bool{}
		}
		zones[pair.Secondary][apex.Lower()] = true
	}
	return operator.WithConsentToSecondaries(ctx, zones), nil
}

func compareDeclaredKeys(c *endpoint.Call, in *client.DeclaredEdit) ([]client.KeyComparison, error) {
	view, err := openConfirmedView(c)
	if err != nil {
		return nil, err
	}
	defer view.Close()
	return c.Admin.CompareDeclaredKeys(view, in.Owner, in.CompareKeys)
}

func editDeclaredObjects(ctx context.Context, c *endpoint.Call, in *client.DeclaredEdit) error {
	if len(in.RemoveKeys) > 0 { // as for `disconnect`, the loss of their transfers is the purpose
		ctx = operator.WithConsent(ctx, operator.Secondary)
	}

	mayOpen := operator.Accepts(ctx, operator.Exposure) // the steps in the sandbox always have this consent
	var closed []record.Name
	res, err := admin.InOneChange(ctx, c.Admin, func(ctx context.Context, sandbox *admin.Server) (err error) {
		detach := func(keys []record.Name) error { return connect.DetachKeys(ctx, sandbox, keys) }
		closed, err = sandbox.EditDeclared(ctx, in, mayOpen, detach)
		return err
	})
	if err != nil || res.Status != record.OK {
		return err
	}

	c.Admin.AuditDeclared(ctx, in, res.Index)
	for _, apex := range closed {
		operator.Topic{Code: "queries_closed", Zone: apex.String()}.Warn(ctx, fmt.Sprintf(
			"the deleted zone %v loses its last rule for queries; one that admits no client takes its place, "+
				"and also closes a new zone of that name until you remove it", apex))
	}
	return nil
}

// editDeclaredZones makes one change for each zone. Its error lists the zones that were refused.
func editDeclaredZones(ctx context.Context, c *endpoint.Call, edits []client.DeclaredZoneEdit, options operator.ChangeOptions) error {
	changes, err := declaredZoneChanges(c, edits)
	if err != nil || len(changes) == 0 {
		return err
	}

	results, err := options.WrapProposer(c.Admin.As(c.Caller)).Propose(ctx, changes)
	if err != nil {
		return endpoint.ChangeError(err)
	}

	var refusals []string
	for i, res := range results {
		if res.Status == record.Refused {
			refusals = append(refusals, fmt.Sprintf("zone %v: %s", changes[i].Ops[0].Name, res.Reason))
		}
	}
	if len(refusals) > 0 {
		return endpoint.Invalidf("%s", strings.Join(refusals, "; "))
	}
	return nil
}

func declaredZoneChanges(c *endpoint.Call, edits []client.DeclaredZoneEdit) (changes []record.Change, _ error) {
	view, err := openConfirmedView(c)
	if err != nil {
		return nil, err
	}
	defer view.Close()

	for _, edit := range edits {
		apex, err := record.ParseName(edit.Zone)
		if err != nil {
			return nil, endpoint.InvalidField("zones", "%v", err)
		}

		ops, err := zoneconfig.DeclaredZoneOps(view, apex, edit.Settings, edit.Create)
		if err != nil {
			return nil, endpoint.InvalidField("zones", "zone %v: %v", apex, err)
		}
		if len(ops) > 0 {
			changes = append(changes, record.Change{Ops: ops})
		}
	}
	return changes, nil
}

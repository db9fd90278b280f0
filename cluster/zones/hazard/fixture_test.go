package hazard

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var shop = record.MustName("shop.test.")

// nodeAddress is the address of a node of the cluster.
var nodeAddress = netip.MustParseAddrPort("192.0.2.1:53")

// cluster is a store with the zone shop.test, and the keys k and other. It judges the changes that are
// made within harmsOf.
type cluster struct {
	*testing.T
	store  *storetest.Store
	editor *access.Editor
	step   Step
}

func newCluster(t *testing.T, rules ...string) *cluster {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(path))

	c := &cluster{T: t, store: storetest.New(t)}
	c.editor = &access.Editor{
		Secret: access.NewSecret(path),
		View:   func() access.View { return c.store.View() },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			return []record.Result{c.apply(changes[0])}, nil
		},
	}

	c.createZone("shop.test")
	c.addKey("k")
	c.addKey("other")
	for _, rule := range rules {
		c.addRule(rule)
	}
	return c
}

// apply applies a change that must succeed, and adds what it writes to the step.
func (c *cluster) apply(change record.Change) record.Result {
	c.Helper()
	for _, op := range change.Ops {
		if op.Kind == record.OpSetting && IsSetting(op.Type) {
			c.step.Written = append(c.step.Written, op.Type)
		}
		if ArrivingZone(&op) != "" || (op.Kind == record.OpZoneSetting && IsZoneSetting(op.Type)) {
			c.step.Zones = append(c.step.Zones, op.Name)
		}
		if op.Kind == record.OpZoneUndelete {
			c.step.Returning = append(c.step.Returning, op.Name)
		}
	}

	change.Ops = append(change.Ops, record.OverrideAllOp())
	res := c.store.Apply(change)[0]
	require.NotEqual(c, record.Refused, res.Status, res.Reason)
	return res
}

// harmsOf returns the harms of the changes that a function makes, taken as one.
func (c *cluster) harmsOf(change func()) []operator.Harm {
	side := func() *Side {
		view := c.store.View()
		c.Cleanup(view.Close)
		isNode := func(addr netip.AddrPort) bool { return addr == nodeAddress }
		return &Side{State: view, Rules: access.NewCache(c.editor.Secret).At(view), IsNode: isNode}
	}

	c.step = Step{Before: side()}
	change()
	c.step.After = side()
	return c.step.Harms()
}

// summarize returns a line for each harm, with its hazard and its zones.
func summarize(harms []operator.Harm) (lines []string) {
	for _, harm := range harms {
		lines = append(lines, fmt.Sprintf("%s %v", harm.Hazard, harm.Zones))
	}
	return lines
}

// exposureOfShop returns the summary of that one harm, or of none.
func exposureOfShop(isHarm bool) []string {
	if !isHarm {
		return nil
	}
	return []string{"exposure [shop.test.]"}
}

func (c *cluster) createZone(name string, settings ...string) {
	c.Helper()
	apex := record.MustName(name + ".")
	data, err := zoneconfig.ZoneData(apex, "", "", nil)
	require.NoError(c, err)
	ops, err := zoneconfig.ParseSettings(apex, settings)
	require.NoError(c, err)
	c.apply(record.Change{Ops: append([]record.Op{record.CreateZoneOp(apex, 60, data)}, ops...)})
}

func (c *cluster) set(zone string, settings ...string) {
	c.Helper()
	ops, err := zoneconfig.ParseSettings(record.MustName(zone+"."), settings)
	require.NoError(c, err)
	c.apply(record.Change{Ops: ops})
}

func (c *cluster) addKey(name string) {
	c.Helper()
	key := tsig.Key{Name: record.MustName(name + "."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: make([]byte, 32)}
	_, err := c.editor.AddKey(c.Context(), &key)
	require.NoError(c, err)
}

// ruleFor returns the JSON of a rule for a zone and an operation, with further members.
func ruleFor(zone, operation, members string) string {
	return fmt.Sprintf(`{"zone":%q,"allow":[%q],%s}`, zone, operation, members)
}

func (c *cluster) parseRule(text string) (rule access.Rule) {
	c.Helper()
	require.NoError(c, json.Unmarshal([]byte(text), &rule))
	return rule
}

func (c *cluster) addRule(text string) {
	c.Helper()
	_, _, err := c.editor.AddRule(c.Context(), c.parseRule(text))
	require.NoError(c, err)
}

func (c *cluster) removeRule(id int) {
	c.Helper()
	_, err := c.editor.RemoveRule(c.Context(), id)
	require.NoError(c, err)
}

// setView stores a view with prefixes, and with keys in the form key=NAME.
func (c *cluster) setView(name string, clients ...string) {
	c.Helper()
	view := record.ClientView{Name: name}
	for _, client := range clients {
		if key, ok := strings.CutPrefix(client, record.KeyWord); ok {
			view.Keys = append(view.Keys, key)
		} else {
			view.Prefixes = append(view.Prefixes, netip.MustParsePrefix(client))
		}
	}

	state := c.store.View()
	defer state.Close()
	change, err := zoneconfig.SetClientView(state, view)
	require.NoError(c, err)
	c.apply(change)
}

func (c *cluster) removeView(name string) {
	c.Helper()
	state := c.store.View()
	defer state.Close()
	change, err := zoneconfig.RemoveClientView(state, name)
	require.NoError(c, err)
	c.apply(change)
}

package dial

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// slowSelection is the duration of Target.selectNode from which a node is assumed to have been silent.
const slowSelection = 500 * time.Millisecond

// saveAddresses stores other addresses for the context. It leaves a read-only file or a link alone,
// since another program may manage these.
func (cc *chosenContext) saveAddresses(c *cli.Context, addresses []string) error {
	if err := checkOwnContexts(); err != nil {
		return err
	}

	return contexts.Editing(func(_ *cli.Context, f *contexts.File) error {
		if info, err := os.Lstat(f.Path); err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o200 == 0 {
			return fmt.Errorf("%s is read-only or a link", f.Path)
		}

		stored := f.Contexts[cc.name]
		if !slices.Equal(stored.Addresses, cc.Addresses) {
			return fmt.Errorf("another command has changed %s", f.Path)
		}

		stored.Addresses = addresses
		f.Contexts[cc.name] = stored
		if err := f.Save(); err != nil {
			return err
		}
		cc.Addresses = addresses
		return nil
	})(c)
}

// startWith moves the addresses before a position to the end, and saves the context, so that later commands
// do not wait for them. It does nothing if cc is nil.
func (cc *chosenContext) startWith(c *cli.Context, position int) {
	if cc != nil && position > 0 {
		_ = cc.saveAddresses(c, slices.Concat(cc.Addresses[position:], cc.Addresses[:position])) // the order only saves time
	}
}

// FollowReplacement updates the context of a command, if it has one, after the node newID has replaced another.
func FollowReplacement(ctx context.Context, c *cli.Context, node *client.Client, newID string) {
	t, _ := c.Context.Value(targetKey{}).(*Target)
	if t == nil || t.context == nil {
		return
	}
	if err := t.replaceAddress(ctx, c, node, newID); err != nil {
		output.Warning(c, "context %s may still have the address of the old node: %v; correct it with `eider context add --force`",
			t.context.name, err)
	}
}

// replaceAddress puts the node newID in place of the only address at which no member responds. The
// cluster cannot tell that address: the old node is gone, and a context may use other names or tunnels.
func (t *Target) replaceAddress(ctx context.Context, c *cli.Context, node *client.Client, newID string) error {
	status, err := node.Cluster(ctx)
	if err != nil {
		return err
	}

	var kept, dead, reached []string
	for _, addr := range t.context.Addresses {
		id := t.nodeAt(ctx, addr)
		if slices.ContainsFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == id }) {
			kept = append(kept, addr)
			reached = append(reached, id)
		} else {
			dead = append(dead, addr)
		}
	}

	switch {
	case len(dead) == 0:
		return nil
	case len(dead) > 1:
		return fmt.Errorf("no member responds at %s", strings.Join(dead, " and "))
	case !slices.Contains(reached, newID):
		addr, _ := operatorAddress(status.Nodes, newID)
		if addr == "" || t.nodeAt(ctx, addr) != newID {
			return fmt.Errorf("this host reaches no operator_loc of node %s", newID)
		}
		kept = append(kept, addr)
	}

	if err := t.context.saveAddresses(c, kept); err != nil {
		return err
	}
	output.Notice(c, "removed %s from context %s, which now has the addresses %s", dead[0], t.context.name, strings.Join(kept, " "))
	return nil
}

// nodeAt returns the ID of the node at an address, or "" if none responds.
func (t *Target) nodeAt(ctx context.Context, addr string) string {
	node, err := t.open(addr)
	if err != nil {
		return ""
	}
	defer node.Close()
	ctx, cancel := context.WithTimeout(ctx, lastProbeTimeout)
	defer cancel()
	status, _ := node.Status(ctx)
	return status.ID
}

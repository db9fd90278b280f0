package zonecmd

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// followingOwner returns the owner with which the cluster maintains the addresses of the name, or "".
func (p soaPrimary) followingOwner(ctx context.Context, node *client.Client) (record.OwnerID, error) {
	if !p.name.In(p.apex) && !p.followsNodes {
		return "", nil
	}

	owners := map[record.OwnerID]bool{}
	_, err := node.Records(ctx, client.Filter{Name: p.name}, func(r history.Record) error {
		if r.Type == "A" || r.Type == "AAAA" {
			owners[r.OwnerID] = true
		}
		return nil
	})
	switch {
	case err != nil:
		return "", err
	case owners[record.OwnerNodes]:
		return record.OwnerNodes, nil
	case !owners[record.OwnerHTTPS]:
		return "", nil
	}

	// At other names, https is an ordinary owner.
	st, err := node.Cluster(ctx)
	isHTTPSName := slices.ContainsFunc(st.Nodes, func(n monitor.NodeStatus) bool { return n.HTTPS.Name+"." == p.name.Lower().String() })
	if err != nil || !isHTTPSName {
		return "", err
	}
	return record.OwnerHTTPS, nil
}

// keepFollowing makes the change of the SOA record for a name that already follows the nodes. Its
// addresses stay, since the leader may have left out a failed node.
func (p soaPrimary) keepFollowing(
	ctx context.Context, c *cli.Context, node *client.Client, change record.Change, owner record.OwnerID,
) error {
	if p.name.In(p.apex) {
		if err := p.checkName(ctx, node, zoneReader(ctx, node, p.apex)); err != nil {
			return err
		}
	}

	status, err := proposeChange(ctx, c, node, change.Ops, change.Pre...)
	if status == record.OK && owner == record.OwnerHTTPS {
		output.Notice(c, "%s has the addresses of the working nodes only as long as it is the name of `eider https`", p.name)
	}
	return err
}

// startFollowing makes the change of the SOA record, and gives the addresses of the nodes at the name
// the owner that the leader maintains. isCurrent reports whether the name is already the MNAME.
func (p soaPrimary) startFollowing(ctx context.Context, c *cli.Context, node *client.Client, change record.Change, isCurrent bool) error {
	if !p.name.In(p.apex) {
		return fmt.Errorf("%s is not in the zone %s; use --follow-nodes first with the zone that contains it", p.name, p.apex)
	}
	read := zoneReader(ctx, node, p.apex)
	if err := p.checkName(ctx, node, read); err != nil {
		return err
	}
	listeners, err := listenersToFollow(ctx, node)
	if err != nil {
		return err
	}
	existing, err := read.addresses(p.name)
	if err != nil {
		return err
	}

	var adds []record.Op
	for _, at := range listeners {
		add := zoneload.AddAddressOp(p.name, at.Addr())
		add.TTL = record.NodesTTL
		adds = append(adds, add)
	}
	others := withoutAdded(existing, adds)
	if hasOtherPurpose := !isCurrent && len(existing) > 0 && len(others) == len(existing); hasOtherPurpose {
		return fmt.Errorf("%s has other addresses already; choose an unused name", p.name)
	}

	change.Ops = append(change.Ops, adds...)
	change.SetWriter(record.Writer{ID: record.OwnerNodes, Reassign: true})
	status, err := proposeChange(ctx, c, node, change.Ops, change.Pre...)
	if status != record.OK {
		return err
	}

	p.explainFollowing(c, listeners, others)
	return err
}

// listenersToFollow returns the public addresses of all nodes.
func listenersToFollow(ctx context.Context, node *client.Client) ([]netip.AddrPort, error) {
	return queryAddresses(ctx, node, (*monitor.NodeStatus).ClientAddrs, "a public address; set public_addrs in its configuration")
}

// explainFollowing prints the consequences of startFollowing. others are the addresses of the name
// that belong to no node.
func (p soaPrimary) explainFollowing(c *cli.Context, listeners []netip.AddrPort, others []netip.Addr) {
	const dnsPort = 53
	name := strings.TrimSuffix(p.name.String(), ".")

	verb := "keeps"
	if output.DryRunOf(c) != nil {
		verb = "would keep"
	}
	output.Notice(c, "the cluster %s the addresses of the working nodes at %s, with the owner %s", verb, name, record.OwnerNodes)
	output.Notice(c, "zone load and zone replace refuse a file without these records; "+
		"if you keep the zone in a file, put the MNAME into its SOA record, leave out the addresses, and use zone sync")

	for _, addr := range others {
		add := zoneload.AddAddressOp(p.name, addr)
		output.Notice(c, "%s is the address of no node, and stays; to remove it, run `%s`",
			addr, suggest.Command("eider record remove %v %v %v", name, add.Type, addr))
	}

	if !slices.ContainsFunc(listeners, func(at netip.AddrPort) bool { return at.Port() == dnsPort }) {
		output.Notice(c, "no node answers on port %d, so clients that look up the MNAME need to be told the port", dnsPort)
	}
}

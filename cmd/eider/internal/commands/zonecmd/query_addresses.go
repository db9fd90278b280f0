package zonecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
)

// queryAddresses returns the addresses that addrsOf selects, of all nodes that answer queries. It
// fails rather than omit a node; need describes these addresses and the remedy if a node has none.
func queryAddresses[A comparable](
	ctx context.Context, node *client.Client, addrsOf func(*monitor.NodeStatus, ...netip.Addr) []A, need string,
) (all []A, err error) {
	st, err := node.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		switch {
		case n.Witness:
			continue
		case n.HasOnlyPodAddress:
			return nil, fmt.Errorf("node %s has only the address of its pod, which changes; %s", n.ID, monitor.PodAddressAdvice)
		case len(n.PublicAddrs) > 0:
		case n.AnsweringSince.IsZero() && len(n.QueryAddrs) == 0:
			return nil,
				fmt.Errorf("the addresses of node %s are unknown, since it does not answer; start it, or remove it from the cluster",
					n.ID)
		case len(n.QueryAddrs) == 0:
			continue
		}
		var host []netip.Addr
		if len(n.PublicAddrs) == 0 && slices.ContainsFunc(n.QueryAddrs, isWildcardAddress) {
			if host, err = net.DefaultResolver.LookupNetIP(ctx, "ip", n.RaftHost()); err != nil {
				return nil, fmt.Errorf("cannot find the addresses of node %s: %w", n.ID, err)
			}
		}
		addrs := addrsOf(n, host...)
		if len(addrs) == 0 {
			at := cmp.Or(strings.Join(n.PublicAddrs, ","), strings.Join(n.QueryAddrs, ","))
			return nil, fmt.Errorf("node %s listens at %s, but needs %s", n.ID, at, need)
		}
		for _, addr := range addrs {
			if !slices.Contains(all, addr) {
				all = append(all, addr)
			}
		}
	}
	if len(all) == 0 {
		return nil, errors.New("no node answers queries; set query_loc in the configuration")
	}
	return all, nil
}

func isWildcardAddress(hostPort string) bool {
	at, err := netip.ParseAddrPort(hostPort)
	return err == nil && at.Addr().IsUnspecified()
}

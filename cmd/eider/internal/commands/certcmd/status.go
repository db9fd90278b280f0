package certcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/sleep"
)

const pollInterval = 250 * time.Millisecond

// nodeStatus is the state of a full node.
type nodeStatus struct {
	Node        string `json:"node"`
	Unreachable bool   `json:"unreachable,omitempty"`
	monitor.HTTPSStatus
}

func fetch(ctx context.Context, node *client.Client) (nodes []nodeStatus, err error) {
	st, err := node.Cluster(ctx)
	for i := range st.Nodes {
		if n := &st.Nodes[i]; !n.Witness {
			nodes = append(nodes, nodeStatus{n.ID, n.Role == monitor.RoleUnreachable, n.HTTPS})
		}
	}
	return nodes, err
}

// outcome reports whether the node has acted on a revision of the settings, and why it has failed.
func (n *nodeStatus) outcome(revision uint64) (isDone bool, failure string) {
	if n.Revision < revision || n.Step != "" {
		return false, ""
	}
	failure = cmp.Or(n.ListenError, n.OrderError)
	return n.Ready || failure != "", failure
}

// await shows the progress of the reachable nodes until each has an outcome.
func await(ctx context.Context, c *cli.Context, node *client.Client, outcome func(*nodeStatus) (bool, string)) ([]nodeStatus, error) {
	for shown := map[string]string{}; ; {
		nodes, err := fetch(ctx, node)
		if err != nil {
			return nil, err
		}
		var pending, failures []string
		for _, n := range nodes {
			if n.Step != "" && n.Step != shown[n.Node] {
				shown[n.Node] = n.Step
				output.Notice(c, "node %s: %s", n.Node, n.Step)
			}
			if isDone, failure := outcome(&n); failure != "" {
				failures = append(failures, "node "+n.Node+": "+failure)
			} else if !isDone && !n.Unreachable {
				pending = append(pending, "node "+n.Node+": timed out while "+cmp.Or(n.Step, "applying the settings"))
			}
		}
		if len(pending) > 0 && sleep.For(ctx, pollInterval) {
			continue
		}
		if all := slices.Concat(failures, pending); len(all) > 0 {
			return nil, errors.New(strings.Join(all, "\n"))
		}
		return nodes, nil
	}
}

func status(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	nodes, err := fetch(ctx, node)
	if err != nil {
		return err
	}
	return printStatus(c, nodes)
}

func printStatus(c *cli.Context, nodes []nodeStatus) error {
	var newest monitor.HTTPSStatus
	for _, n := range nodes {
		n.warn(c)
		if n.Revision > newest.Revision {
			newest = n.HTTPSStatus
		}
	}
	if c.Bool("json") {
		return output.Each(c, nodes, nil)
	}
	if newest.Serve == "" {
		output.Line(c, "HTTPS is disabled")
		return nil
	}
	output.Line(c, "name=%s serve=%s port=%s allow=%s ca=%s",
		cmp.Or(newest.Name, "-"), newest.Serve, newest.Port, cmp.Or(newest.Allow, "any"), cmp.Or(newest.Directory, "cluster"))
	w := output.Columns(c.App.Writer)
	fmt.Fprintln(w, "NODE\tURL\tEXPIRES\tNEXT ORDER\tSTATE")
	for _, n := range nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", n.Node, cmp.Or(n.URL, "-"), formatTime(n.Expires), formatTime(n.NextOrder), n.state())
	}
	return w.Flush()
}

func (n *nodeStatus) warn(c *cli.Context) {
	switch u, _ := url.ParseRequestURI(n.URL); {
	case n.Unreachable:
		output.Warning(c, "node %s is unreachable; it follows the settings when it returns", n.Node)
	case n.DNSLacksCertificate:
		output.Warning(c, "node %s has no certificate for encrypted DNS", n.Node)
	case u != nil && n.Name != "" && u.Hostname() != n.Name:
		output.Warning(c, "the certificate of node %s is not valid for %s; use %s", n.Node, n.Name, n.URL)
	}
}

func (n *nodeStatus) state() string {
	switch text := cmp.Or(n.ListenError, n.Step, n.OrderError); {
	case n.Unreachable:
		return "unreachable"
	case text != "":
		return text
	case !n.Ready:
		return "starting"
	case n.NameLacksAddress:
		return "the name has no address: run `eider https enable`"
	case n.UsesFile:
		return "ready, with http_cert_file"
	case n.ClusterCA:
		return "ready; clients need the cluster's ca.pem"
	}
	return "ready"
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// Status returns the status of the node.
func (c *Client) Status(ctx context.Context) (NodeStatus, error) {
	return v1Status.call(ctx, c, nil, NoBody{})
}

// Cluster returns the status of all nodes as seen by this node.
func (c *Client) Cluster(ctx context.Context) (ClusterStatus, error) {
	return v1Cluster.call(ctx, c, nil, NoBody{})
}

// DigestInfo is a digest of a node's data. Nodes with equal digests at the same index have equal
// data.
type DigestInfo struct {
	Index  uint64 `json:"index"`
	Digest string `json:"digest"` // hexadecimal
}

// Digest returns a digest of the node's data and its index.
func (c *Client) Digest(ctx context.Context) (DigestInfo, error) {
	return v1Digest.call(ctx, c, nil, NoBody{})
}

// WaitFor contains the conditions to wait for.
type WaitFor struct {
	Index  uint64      // this node has applied this index
	Leader bool        // this node knows a leader and has applied the leader's committed data
	All    bool        // all nodes are reachable, follow the same leader, have applied Index and, unless non-voters, are voters
	Zone   record.Name // the zone exists on this node, with All on every node
}

// Wait waits until the conditions are met and returns the status at that time.
func (c *Client) Wait(ctx context.Context, f WaitFor) (ClusterStatus, error) {
	q := url.Values{}
	if f.Index > 0 {
		q.Set("index", strconv.FormatUint(f.Index, 10))
	}
	if f.Leader {
		q.Set("leader", "1")
	}
	if f.All {
		q.Set("all", "1")
	}
	if f.Zone != "" {
		q.Set("zone", nameText(f.Zone))
	}
	return v1Wait.call(ctx, c, q, NoBody{})
}

const (
	// featureLevelTimeout is the maximum time for a leader to set the first feature level, or [clusterinfo.MinLevel].
	featureLevelTimeout      = 10 * time.Second
	featureLevelPollInterval = 20 * time.Millisecond
)

// FeatureLevel returns the feature level of the cluster. In a new cluster, it waits until the level
// is set, and returns 0 if that takes too long. It fails for a level below [clusterinfo.MinLevel], since
// this release builds no changes for such a cluster.
func (c *Client) FeatureLevel(ctx context.Context) (uint16, error) {
	deadline := time.Now().Add(featureLevelTimeout)
	for {
		st, err := c.Status(ctx)
		if err != nil || st.ClusterLevel >= clusterinfo.MinLevel {
			return st.ClusterLevel, err
		}

		isNew := st.ClusterLevel == 0
		isLate := time.Now().After(deadline)
		risesAutomatically := st.Level > clusterinfo.MinLevel
		switch {
		case isNew && isLate:
			return 0, nil
		case !isNew && (isLate || !risesAutomatically):
			return 0, fmt.Errorf("the cluster is at feature level %d, but this command needs %d; "+
				"upgrade all nodes, and run `eider cluster upgrade finish`", st.ClusterLevel, clusterinfo.MinLevel)
		}

		if !sleep.For(ctx, featureLevelPollInterval) {
			return 0, ctx.Err()
		}
	}
}

// Backup writes a backup of the node's data to w. Its checksum shows whether it is complete.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	_, err := c.copyBody(ctx, v1Backup, nil, "the backup", w)
	return err
}

// UnconfirmedBackup is like Backup. The node reports it as its last backup only after a call of
// RouteBackupSaved.
func (c *Client) UnconfirmedBackup(ctx context.Context, w io.Writer) error {
	_, err := c.copyBody(ctx, v1Backup, url.Values{"unconfirmed": {"1"}}, "the backup", w)
	return err
}

// TemporaryBackup is like Backup, for a caller that only inspects the data. The node does not report
// it as its last backup.
func (c *Client) TemporaryBackup(ctx context.Context, w io.Writer) error {
	_, err := c.copyBody(ctx, v1Backup, url.Values{"temporary": {"1"}}, "the backup", w)
	return err
}

// Tail passes each observed query to each and returns the last summary. If ctx is done early, it
// returns no error.
func (c *Client) Tail(ctx context.Context, filter tail.Filter, each func(tail.Query) error) (summary tail.Summary, err error) {
	q := filter.Params()
	if filter.Zone != "" {
		q.Set("zone", nameText(filter.Zone))
	}
	resp, err := c.openStream(ctx, v1Tail.Route, q)
	if err != nil {
		return summary, err
	}
	defer resp.Body.Close()
	return tail.ReadStream(ctx, resp.Body, each)
}

// Reloaded is the result of reloading the configuration.
type Reloaded struct {
	File    string      `json:"file"`
	Changed []KeyChange `json:"changed"` // in effect now
	Waits   []KeyChange `json:"waits"`   // in effect after a restart

	// Warnings describes the files that could not be read again. Clients get them in the header.
	Warnings []string `json:"-"`
}

// KeyChange is a configuration key whose value changed.
type KeyChange struct {
	Key  string `json:"key"`            // for example "limits.rrl" or "nodes.0.labels"
	From string `json:"from,omitempty"` // JSON; empty: not set and without a default
	To   string `json:"to,omitempty"`
}

// Reload makes the node reload its configuration. If the configuration is invalid, nothing changes.
func (c *Client) Reload(ctx context.Context) (Reloaded, error) {
	return v1Reload.call(ctx, c, nil, NoBody{})
}

// Rotated is the response to a rotation of the cookie secrets.
type Rotated struct {
	Index uint64 `json:"index"`
}

// RotateCookies replaces the secrets of DNS Cookies.
func (c *Client) RotateCookies(ctx context.Context) (Rotated, error) {
	return v1RotateCookies.call(ctx, c, nil, NoBody{})
}

// These are the same types as in the packages consensus and monitor, which depend on Raft.
type (
	// NodeStatus is the status that a node reports.
	NodeStatus = nodestatus.NodeStatus
	// ClusterStatus is the status of all nodes as seen by one node.
	ClusterStatus = nodestatus.ClusterStatus
	// Members describes the members of the cluster.
	Members = clusterinfo.Members
	// MemberOp is a request to change the members.
	MemberOp = clusterinfo.MemberOp
	// Disk describes the cluster state in one data directory.
	Disk = clusterinfo.Disk
)

// HasGeoIP reports whether the cluster has a GeoIP database.
func (c *Client) HasGeoIP(ctx context.Context) (bool, error) {
	_, err := RouteGeoIP.Call(ctx, c, nil, NoBody{})
	var refused *RequestError
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

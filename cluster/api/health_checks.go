package api

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

func getChecks(c *endpoint.Call) error {
	addresses, err := c.Admin.CheckedAddresses(c.R.Context())
	if err != nil {
		return endpoint.NotFoundf("%v", err)
	}
	return c.WriteJSON(http.StatusOK, addresses)
}

// maxOverrideTime is the maximum duration of an override. A longer one is probably a wrong unit.
const maxOverrideTime = 366 * 24 * time.Hour

func putCheck(c *endpoint.Call) error {
	var in client.StateOverride
	if err := c.ReadJSON(&in); err != nil {
		return err
	}
	override := poolcheck.Override{}
	switch in.State {
	case "up":
		override.State = record.Up
	case "down":
		override.State = record.Down
	case "drained":
		override.State = record.Drained
	default:
		return endpoint.Invalidf("invalid state %.40q; expected up, down or drained; DELETE removes the override", in.State)
	}
	if in.For != "" {
		var err error
		if override.For, err = usertext.ParseDuration(in.For); err != nil || override.For < time.Second || override.For > maxOverrideTime {
			return endpoint.Invalidf("invalid duration %.40q; expected 1s to %v, for example 10m or 2h", in.For, maxOverrideTime)
		}
	}
	return overrideAddress(c, override)
}

func deleteCheck(c *endpoint.Call) error { return overrideAddress(c, poolcheck.Override{}) }

// overrideAddress sets or removes the override of the address in the path.
func overrideAddress(c *endpoint.Call, override poolcheck.Override) error {
	var err error
	if override.Address, err = netip.ParseAddr(c.R.PathValue("address")); err != nil {
		return endpoint.Invalidf("invalid address %.80q", c.R.PathValue("address"))
	}
	override.Address = override.Address.Unmap()
	if endpoint.IsPreview(c.R) {
		return previewOverride(c, override)
	}

	res, err := submitOverride(c, c.Admin, override)
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, c.NewChangeResult(res, nil))
}

// previewOverride responds with the records that an override changes. Names that keep a drained address, or that
// have none left, are a warning.
func previewOverride(c *endpoint.Call, override poolcheck.Override) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	sandbox, err := c.Admin.InSandbox(view, c.Caller)
	if err != nil {
		return endpoint.ChangeError(err)
	}
	res, err := submitOverride(c, sandbox, override)
	if err != nil {
		return err
	}

	out := c.PreviewResult(view, record.Result{Status: res.Status, Zones: res.Zones}, sandbox.ChangesOf(res))
	if res.Reason != "" {
		out.Warnings = append(out.Warnings, dryrun.NewWarning("", dryrun.Subject{}, res.Reason))
	}
	return c.WriteJSON(http.StatusOK, out)
}

// submitOverride applies an override to the cluster, or to a sandbox.
func submitOverride(c *endpoint.Call, server *admin.Server, override poolcheck.Override) (record.Result, error) {
	ctx, cancel := c.WriteContext()
	defer cancel()

	res, err := server.OverrideAddress(ctx, c.Caller, override)
	switch {
	case errors.Is(err, poolcheck.ErrNoPool):
		return res, endpoint.NotFoundf("%v", err)
	case err != nil:
		return res, endpoint.ChangeError(err)
	}
	return res, endpoint.RefusalError(res)
}

// poolInfo describes a name with a POOL record.
type poolInfo struct {
	Name    string              `json:"name"`
	View    string              `json:"view,omitempty"` // empty: the pool is for all clients
	TTL     uint32              `json:"ttl"`
	Pool    string              `json:"pool"`    // record data as entered
	Answers []string            `json:"answers"` // addresses in current responses
	Members []poolcheck.Address `json:"members"` // all addresses, in the order of the record
}

// getPools sends one pool at a time. Without brief, each member repeats the names of all pools that share
// its address, so the whole response may not fit into memory.
func getPools(c *endpoint.Call, view store.Reader, z record.Zone) error {
	addresses, err := c.Admin.CheckedAddresses(c.R.Context())
	if err != nil {
		return endpoint.NotFoundf("%v", err)
	}

	isBrief := endpoint.IsSet(c.R, "brief")
	members := map[string]poolcheck.Address{}
	for _, a := range addresses {
		if isBrief {
			a.Names = []string{}
			a.Weights = nil
		}
		members[strings.TrimSpace(a.Address+" "+a.Check)] = a
	}

	c.ExtendWriteDeadline()
	c.W.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(c.W, "[") // after a failure, all further writes fail, too
	encoder := json.NewEncoder(c.W)
	for i, p := range admin.Pools(view, z) {
		if i > 0 {
			_, _ = io.WriteString(c.W, ",")
		}
		if encoder.Encode(newPoolInfo(&p, members)) != nil {
			return nil //nolint:nilerr // the client has disconnected
		}
		c.ExtendWriteDeadline()
	}
	_, _ = io.WriteString(c.W, "]")
	return nil
}

// newPoolInfo describes a pool. members contains the addresses of all pools, by record.Subject.
func newPoolInfo(p *admin.Pool, members map[string]poolcheck.Address) poolInfo {
	pool := poolInfo{
		Name:    p.Name.String(),
		View:    p.View,
		TTL:     p.TTL,
		Pool:    p.Pool.String(),
		Answers: []string{},
		Members: []poolcheck.Address{},
	}
	for _, a := range p.Answers {
		pool.Answers = append(pool.Answers, a.String())
	}

	for _, group := range p.Pool.Groups {
		for _, a := range group {
			// Otherwise the pool is newer than the list of addresses.
			if member, ok := members[string(record.SubjectOf(a, &p.Pool.Check))]; ok {
				pool.Members = append(pool.Members, member)
			}
		}
	}
	return pool
}

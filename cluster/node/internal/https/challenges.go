package https

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/node/internal/acmecert"
	"github.com/eider-dns/eider/store/record"
)

const (
	// challengeLease removes the records of a node that does not return.
	challengeLease = 2 * acmecert.OrderTimeout
	// writeTimeout outlasts an election.
	writeTimeout = 10 * time.Second
	// clearTimeout is short, since it delays the stop of a node.
	clearTimeout       = 1500 * time.Millisecond
	propagationTimeout = 2 * time.Minute
)

// challenges implements acmecert.Zone for the names of one node.
type challenges struct {
	*Service
	settings settings
	names    []string

	index   uint64 // of the last added record
	serials []record.ZoneSerial
}

func (c *challenges) owner() record.OwnerID { return addressOwner + "-" + record.OwnerID(c.ID) }

// Check implements acmecert.Zone.
func (c *challenges) Check(ctx context.Context, issuers func() []string) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := c.CatchUp(ctx); err != nil {
		return fmt.Errorf("the challenge record needs a quorum: %w", err)
	}
	v := c.View()
	defer v.Close()
	if settingsOf(replicated.Read(v)) != c.settings { // for example while a new node applies old entries
		return errors.New("the settings have changed")
	}
	return checkNames(v, c.IsClosed, c.names, sync.OnceValue(issuers))
}

// Add implements acmecert.Zone. The TTL is 0, since other nodes add their values moments later.
func (c *challenges) Add(ctx context.Context, name, value string) error {
	at, err := challengeName(name)
	if err != nil || !slices.Contains(c.names, name) {
		return fmt.Errorf("the CA has sent a challenge for %q, which was not ordered", name)
	}

	rdata := append([]byte{byte(len(value))}, value...)
	add := record.AddOp("", at, record.TypeTXT, 0, rdata).WithFlags(record.OpKeepTTL)
	change := record.Change{Reason: "ACME challenge of node " + c.ID, Ops: []record.Op{add}}
	change.SetWriter(record.Writer{ID: c.owner(), Lease: uint32(challengeLease / time.Second)})
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	res, err := c.propose(ctx, change)
	if err != nil {
		return fmt.Errorf("cannot add the record %s: %w", at, err)
	}
	c.index = res.Index
	c.serials = append(c.serials, res.Zones...)
	return nil
}

// Wait implements acmecert.Zone.
func (c *challenges) Wait(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	lacking := c.WaitServed(ctx, c.index, c.serials)
	slices.Sort(lacking)
	return slices.Compact(lacking)
}

// Clear implements acmecert.Zone.
func (c *challenges) Clear(ctx context.Context) error {
	c.serials = nil
	ctx, cancel := context.WithTimeout(ctx, clearTimeout)
	defer cancel()
	if err := c.CatchUp(ctx); err != nil {
		return err
	}
	change := record.Change{Reason: "end of the ACME challenge of node " + c.ID, Ops: c.removals()}
	if len(change.Ops) == 0 {
		return nil
	}
	change.SetWriter(record.Writer{ID: c.owner()})
	if res, err := c.propose(ctx, change); res.Status != record.Refused { // after a refusal by a guard, the lease ends them
		return err
	}
	return nil
}

func (c *challenges) removals() (ops []record.Op) {
	v := c.View()
	defer v.Close()
	for _, name := range c.names {
		at, err := challengeName(name)
		if err != nil {
			continue
		}
		if zone, ok := v.ZoneOf(at); ok {
			for _, data := range v.OwnershipsOf(zone.Apex, at, record.TypeTXT).OwnedBy(c.owner()) {
				ops = append(ops, record.RemoveOp("", at, record.TypeTXT, bytes.Clone(data)))
			}
		}
	}
	return ops
}

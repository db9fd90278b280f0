package checks

import (
	"context"
	"net/netip"

	"github.com/eider-dns/eider/store/record"
)

// Own is the former name of NodeAddresses.
//
// Deprecated: use NodeAddresses.
type Own = NodeAddresses

// Eyes is the former name of Prober.
//
// Deprecated: use Prober.
type Eyes = Prober

// Says is the former name of NodeResult.
//
// Deprecated: use NodeResult.
type Says = NodeResult

// Word is the former name of Override.
//
// Deprecated: use Override.
type Word = Override

// Seen is the former name of LastResult.
//
// Deprecated: use LastResult.
type Seen = LastResult

// Rota is the former name of Schedule.
//
// Deprecated: use Schedule.
type Rota = Schedule

// Maker is the former name of AddressSource.
//
// Deprecated: use AddressSource.
type Maker = AddressSource

// Deprecated: Use HandleRequest.
func (c *Checker) Asked(b []byte) ([]byte, error) { return c.HandleRequest(b) }

// Deprecated: Use ShouldProbe.
func (g *Guard) Judge(target netip.AddrPort) (shouldProbe bool, err error) {
	return g.ShouldProbe(target)
}

// Deprecated: Use CheckPool.
func (g *Guard) Pool(p *record.Pool) error { return g.CheckPool(p) }

// Deprecated: Use Probe.
func (p *Prober) Look(ctx context.Context, a netip.Addr, c *record.Check) Outcome {
	return p.Probe(ctx, a, c)
}

// Deprecated: Use CheckCapacity.
func (c *Checker) Room(p *record.Pool) error { return c.CheckCapacity(p) }

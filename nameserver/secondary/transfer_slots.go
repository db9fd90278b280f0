package secondary

import (
	"errors"
	"fmt"
	"net/netip"
)

const (
	// maxTransfers limits the concurrent refreshes. Memory has a separate limit.
	maxTransfers = 32
	// maxTransfersPerPrimary limits the concurrent refreshes with one address, since primaries have
	// quotas.
	maxTransfersPerPrimary = 4
	// sharedSlots is the number of slots of which one address may use several. The others are for
	// addresses without one, so that a few slow primaries do not block all others.
	sharedSlots = 16
)

var errNoSlot = errors.New("too many concurrent transfers from this address")

// transferSlots counts the running refreshes. Puller.mu guards it.
type transferSlots struct {
	used      int
	byAddress map[netip.Addr]int
}

// acquire occupies a slot for addr, if one is available.
func (p *transferSlots) acquire(addr netip.Addr) bool {
	n := p.byAddress[addr]
	if p.used >= maxTransfers || n >= maxTransfersPerPrimary || n > 0 && p.used >= sharedSlots {
		return false
	}
	p.used++
	p.byAddress[addr]++
	return true
}

func (p *transferSlots) release(addr netip.Addr) {
	p.used--
	p.byAddress[addr]--
	if p.byAddress[addr] == 0 {
		delete(p.byAddress, addr)
	}
}

// moveSlot moves the slot of a refresh to the address of another primary.
func (p *Puller) moveSlot(z *task, to Primary) error {
	addr := to.Addr.Addr()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slots.release(z.slotAddr)
	if !p.slots.acquire(addr) {
		p.slots.used++ // keep the old slot
		p.slots.byAddress[z.slotAddr]++
		return fmt.Errorf("primary %v: %w", to, errNoSlot)
	}
	z.slotAddr = addr
	return nil
}

package consensus

import (
	"fmt"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/store/record"
)

// verifyingLevel is the first feature level whose releases verify which member answers at an address.
const verifyingLevel = record.Level9

// unverifiedCallers keeps older releases from counting this node as the member whose address it has
// taken. It is safe for concurrent use.
type unverifiedCallers struct {
	*resources
	addresses *addressBook

	mu      sync.Mutex
	callers map[string]callerView // by ID
}

// callerView is the part of a member's latest peerInfo that shows which node it expects here.
type callerView struct {
	level   uint16
	address string // of this node, in its configuration; "": unknown
}

func (u *unverifiedCallers) observe(peer peerInfo) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.callers) > 2*config.MaxNodes {
		clear(u.callers) // most have left
	}
	u.callers[peer.ID] = callerView{peer.Level, peer.YourAddress}
}

// check returns an error if the dialer of a connection may expect another member.
func (u *unverifiedCallers) check(h *port.Hello) error {
	u.mu.Lock()
	caller := u.callers[h.ID]
	u.mu.Unlock()
	if caller.level >= verifyingLevel {
		return nil
	}
	for _, s := range u.addresses.servers() {
		address := string(s.Address)
		leadsHere := address == u.self.RaftLoc || slices.Contains(u.names.Known(address), h.Local)
		if leadsHere && string(s.ID) != u.id && address != caller.address {
			return fmt.Errorf("node %q answers at %s, the address of node %q; upgrade node %q, or choose another address",
				u.id, address, s.ID, h.ID)
		}
	}
	return nil
}

package admin

import (
	"context"
	"net/netip"

	"github.com/eider-dns/eider/cluster/checks"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
)

// Methods that a Checks, Puller or Signer may lack, since they are not part of the released
// interfaces. Without them, the functions that use them return less.
type (
	poolDetails interface {
		KeptBy(address netip.Addr) (names []string) // names that still get a drained address
		Outdated(most int) (first []checks.Outdated, all int)
		UnhealthyPools(most int) (first []checks.UnhealthyPool, all int)
	}
	guardOverrider interface {
		Overrule(ctx context.Context, apex record.Name) error // transfers a zone, ignoring its guard
	}
	signingActionLister interface {
		Waiting(limit int) (zones []record.Name, more bool) // zones that need an action by an operator
	}
)

// The implementations have these methods. Otherwise, renaming one of them would disable a function
// without an error.
var (
	_ poolDetails         = (*checks.Checker)(nil)
	_ guardOverrider      = (*secondary.Puller)(nil)
	_ signingActionLister = (*signer.Signer)(nil)
)

package node

import (
	"context"

	"github.com/eider-dns/eider/nameserver/validation"
	"github.com/eider-dns/eider/store"
)

// newValidator returns the component that validates zones that other servers sign.
func (n *Node) newValidator() *validation.Validator {
	return validation.New(validation.Options{
		View: func() *store.View { return n.store.View() }, Leading: n.isLeader, Resolvers: n.resolvers, Log: n.log,
		Offline: n.settings.offline,
		CatchUp: func(ctx context.Context) error {
			_, err := n.proposer.ReadIndex(ctx)
			return err
		},
	})
}

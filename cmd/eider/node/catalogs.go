package node

import (
	"context"

	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store/record"
)

// countSecondaries implements catalog.Options.Secondaries.
func (n *Node) countSecondaries(ctx context.Context, apex record.Name, serial uint32) (current, outdated, refused int) {
	secondaries, err := n.notifies.Where(ctx, apex)
	for _, p := range secondaries {
		switch {
		case err == nil && p.Serial != nil && !record.SerialLess(*p.Serial, serial):
			current++
		case err == nil && p.Cause == notify.CauseRefused.String():
			refused++
		default:
			outdated++
		}
	}
	return current, outdated, refused
}

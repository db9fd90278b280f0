package node

import (
	"context"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/access/gss"
)

// newKerberos returns the component that negotiates the contexts of GSS-TSIG.
func (n *Node) newKerberos() *gss.Server {
	return gss.New(gss.Options{
		View: func() gss.View { return n.store.View() }, Secret: n.secret, Access: n.access, Propose: n.proposer.Propose,
		CatchUp:    func(ctx context.Context) bool { return n.updates.CatchUp(ctx) },
		WithClient: withClientAddress, Now: n.clock.Time, Log: n.log,
	})
}

// addKerberosConditions adds the refused clients, and the keytab entries that this node cannot decrypt.
func (cc *conditionCollector) addKerberosConditions(c *monitor.Conditions) {
	view := cc.store.View()
	defer view.Close()
	for _, e := range gss.Keytabs(view, cc.secret) {
		if !e.Usable {
			c.UndecryptableKeytabs++
		}
	}
	c.KerberosFailures = cc.kerberos.Failures()
}

package node

import (
	"io"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/backup"
	"github.com/eider-dns/eider/store/record"
)

// newSandboxServer implements admin.SandboxServer.
func (n *Node) newSandboxServer(b *admin.Sandbox, o admin.Options) (*admin.Server, error) {
	o.Signer = n.signer.InSandbox(b.View, b.Propose)
	o.Access = &access.Editor{
		Secret: n.secret, View: func() access.View { return b.View() }, Propose: b.Propose,
		Uses: func(key record.Name) []string { return zoneconfig.KeyUses(b.View(), key) },
	}
	o.Tokens = &tokens.Store{View: func() tokens.Reader { return b.View() }, Propose: b.Propose, Secret: n.secret, Now: n.clock.Time}
	o.WebURL = n.admin.WebURL()

	o.Backup = func(w io.Writer) error {
		file, err := b.Snapshot(n.store)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = backup.WriteCopy(file, n.backups.header(), w)
		return err
	}

	server, err := admin.New(o)
	if err != nil {
		return nil, err
	}

	server.Mount(api.EiderPrefix, api.New(api.Options{
		Door: server, Version: o.Version, Rules: access.NewCache(n.secret).At, PlanHTTPS: n.https.Plan,
	}))
	return server, nil
}

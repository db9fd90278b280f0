package node

import (
	"io"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/backup"
)

// newSandboxServer implements admin.SandboxServer.
func (n *Node) newSandboxServer(b *admin.Sandbox, o admin.Options) (*admin.Server, error) {
	o.Signer = n.signer.InSandbox(b.View, b.Propose)
	o.Access = &access.Editor{Secret: n.secret, View: func() access.View { return b.View() }, Propose: b.Propose}
	o.Backup = func(w io.Writer) error {
		file, err := b.Snapshot(n.store)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = backup.WriteCopy(file, n.backupHeader(), w)
		return err
	}
	server, err := admin.New(o)
	if err != nil {
		return nil, err
	}
	server.Mount(api.EiderPrefix, api.New(api.Options{Door: server, Version: o.Version, Rules: access.NewCache(n.secret).At}))
	return server, nil
}

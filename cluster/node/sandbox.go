package node

import (
	"io"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// newSandboxServer implements admin.SandboxServer.
func (n *Node) newSandboxServer(s *admin.Sandbox, o admin.Options) (*admin.Server, error) {
	o.Signer = n.signer.InSandbox(s.View, s.Propose)
	o.Access = &access.Editor{
		Secret: n.secret, View: func() access.View { return s.View() }, Propose: s.Propose,
		Uses: func(keys ...record.Name) map[record.Name][]string { return zoneconfig.KeyUses(s.View(), keys...) },

		OnWithdrawal: declared.WithdrawSecret,
	}
	o.Tokens = &tokens.Store{View: func() tokens.Reader { return s.View() }, Propose: s.Propose, Secret: n.secret, Now: n.clock.Time}
	o.WebURL = n.admin.WebURL()

	o.Backup = func(w io.Writer) error {
		file, err := s.Snapshot(n.store)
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
		Admin: server, Version: o.Version, Rules: access.NewCache(n.secret).At, PlanHTTPS: n.https.Plan,
	}))
	return server, nil
}

package certcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func listCommand() *cli.Command {
	return command.Client(command.Reads, "list", "list the certificates that nodes have used", "",
		command.Help("The cluster also keeps them after a node is removed.\n"+
			"STATE is in-use, unused, expired or revoked. An unused certificate is valid until you revoke it.",
			"eider certificate list"),
		option.RequestFlags(), cmdline.NoArgs, listNodeCertificates)
}

func listNodeCertificates(ctx context.Context, c *cli.Context, node *client.Client, args struct{}) error {
	certs, err := nodeCertificates(node, ctx)
	dial.RememberRevocations(c, certs)
	fetched := func(*client.Client, context.Context) ([]client.NodeCertificate, error) { return certs, err }
	return command.PrintList(fetched, "NODE\tSERIAL\tEXPIRES\tSTATE\tREVOKED\tBY", formatNodeCertificate)(ctx, c, node, args)
}

func nodeCertificates(node *client.Client, ctx context.Context) ([]client.NodeCertificate, error) { //nolint:revive // as a method of Client
	return client.RouteNodeCertificates.Call(ctx, node, nil, client.NoBody{})
}

func formatNodeCertificate(c *client.NodeCertificate) string {
	state := "unused"
	revoked := "-"
	switch {
	case c.IsRevoked():
		state = "revoked"
		revoked = c.Revoked.Format(time.RFC3339)
	case time.Now().After(c.Expires):
		state = "expired"
	case c.InUse:
		state = "in-use"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s", c.Node, c.Serial, c.Expires.Format(time.RFC3339), state, revoked, output.OrDash(c.By))
}

func revokeNodeCertificates(ctx context.Context, c *cli.Context, node *client.Client, selection client.NodeCertificateSelection) error {
	done, err := client.RouteRevokeNodeCertificates.Call(ctx, node, nil, selection)
	if err != nil {
		return err
	}

	outcome := struct {
		Status string `json:"status"`
		client.RevokedNodeCertificates
	}{"OK", done}
	err = output.Outcome(c, outcome, "OK node=%s revoked=%s", done.Node, strings.Join(done.Serials, ","))

	certs, listErr := nodeCertificates(node, ctx)
	if listErr != nil {
		output.Warning(c, "commands on this host may still accept the certificates: %v; run `eider certificate list`", listErr)
	}
	dial.RememberRevocations(c, certs)
	output.Notice(c, "a stolen host that had the CA key can issue new certificates, and requires a new CA: "+
		"see theft.md")
	return err
}

// addInvited adds the nodes that nodefiles.Issuer has remembered, unless the configuration lists them.
func (s *Store) addInvited() error {
	dir := filepath.Join(filepath.Dir(s.CAFile), "invited")
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	for _, entry := range entries {
		if isConfig, _ := filepath.Match("node-*.json", entry.Name()); !isConfig {
			continue
		}

		conf, err := config.Load(filepath.Join(dir, entry.Name()))
		if err != nil {
			return fmt.Errorf("%w; delete the file, and invite its node again if it is a member", err)
		}
		for _, n := range conf.Nodes {
			if conf.Cluster == s.Config.Cluster && !slices.Contains(s.Config.IDs(), n.ID) {
				n.CertFile, n.KeyFile = config.NodeFiles(dir, n.ID)
				s.Config.Nodes = append(s.Config.Nodes, n)
				s.hasInvited = true
			}
		}
	}
	return nil
}

// nameRecipients lists the nodes that need new files, if the configuration does not show them all.
func (s *Store) nameRecipients(c *cli.Context) {
	if s.hasInvited {
		output.Notice(c, "invited nodes need the files, too: use `eider cluster files` for each member among %s",
			strings.Join(s.Config.IDs(), ", "))
	}
}

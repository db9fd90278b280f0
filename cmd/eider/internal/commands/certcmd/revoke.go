package certcmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/suggest"
)

func revokeCommand() *cli.Command {
	return command.Client(command.ChangesAccess, "revoke", "revoke the certificates of an operator or a node", "[NAME]",
		command.Help("With NAME it revokes all certificates of that operator whose validity has started; "+
			"the validity starts an hour before a certificate is issued.\n"+
			"NAME is not checked against issued certificates: a misspelled name is accepted, and the intended one stays valid.\n"+
			"With --node-id it revokes the certificates that the node has used (`eider certificate list`), but no later ones.\n"+
			"It refuses if a member still uses one: first remove the node, or give it a new certificate and add --serial.\n"+
			"With --file it revokes only that certificate. All nodes reject it, also on open connections, "+
			"and its web sessions end.\nA revocation cannot be undone. Tokens and users that the operator has created stay valid.",
			"eider certificate revoke alice",
			"eider certificate revoke --node-id ns3 --dry-run",
			"eider certificate revoke --node-id ns3",
			"eider certificate revoke --file tls/operator-alice.pem"),
		option.RequestFlags(option.StringFlag("file", "`FILE` of the only certificate to revoke"),
			option.StringFlag("node-id", "`ID` of the node whose certificates to revoke"),
			option.StringFlag("serial", "with --node-id: `SERIAL` of the only certificate to revoke")),
		parseRevocation, revokeCertificates)
}

func revokedCommand() *cli.Command {
	return command.Client(command.Reads, "revoked", "list the revoked operator certificates", "",
		command.Help("SERIAL is all if the revocation covers all certificates whose validity had started by then.\n"+
			"`eider certificate list` shows the revoked certificates of nodes.",
			"eider certificate revoked"),
		option.RequestFlags(), cmdline.NoArgs, command.PrintList(revocations, "OPERATOR\tSERIAL\tREVOKED\tBY", formatRevocation))
}

// revocation selects the certificates of either an operator or a node.
type revocation struct {
	operator client.CertificateSelection
	node     *client.NodeCertificateSelection // nil for an operator
	cluster  string                           // in the certificate of an operator, with --file
}

func parseRevocation(c *cli.Context) (r revocation, err error) {
	const choice = "one of NAME, --node-id and --file"
	file := c.String("file")
	id := c.String("node-id")
	name := c.Args().First()

	switch {
	case c.IsSet("serial") && id == "":
		return r, cmdline.Errorf(c, "--serial requires --node-id")
	case id != "" && file != "":
		return r, cmdline.Errorf(c, "use only %s", choice)
	case id != "":
		r.node = &client.NodeCertificateSelection{Node: id, Serial: c.String("serial")}
		return r, cmdline.CheckArgs(c, 0, 0, choice)
	case file != "":
		if err := cmdline.CheckArgs(c, 0, 0, choice); err != nil {
			return r, err
		}
		return revocationOfFile(file)
	case looksLikeCertificateFile(name):
		return r, cmdline.Errorf(c, "%q looks like a file, not the name of an operator; use --file", name)
	}

	r.operator.Operator = name
	return r, cmdline.CheckArgs(c, 1, 1, "the NAME of an operator, --node-id or --file")
}

func revocationOfFile(file string) (r revocation, err error) {
	certs, err := pki.ReadCertificates(file)
	if err != nil {
		return r, err
	}
	switch name, err := pki.NameOf(certs[0]); {
	case err != nil:
		return r, fmt.Errorf("%s is not the certificate of an operator or a node; to replace a CA: eider certificate rotate-ca", file)
	case name.Role == pki.RoleNode:
		r.node = &client.NodeCertificateSelection{Certificate: certs[0].Raw}
	default:
		r.cluster = name.Cluster
		r.operator = client.CertificateSelection{Operator: name.ID, Serial: tokens.CertificateOf(name.ID, certs[0]).Serial}
	}
	return r, nil
}

func looksLikeCertificateFile(name string) bool {
	_, err := pki.ReadCertificates(name)
	return err == nil || strings.ContainsAny(name, `/\`) ||
		slices.Contains([]string{".pem", ".crt", ".cer", ".key"}, strings.ToLower(filepath.Ext(name)))
}

func revokeCertificates(ctx context.Context, c *cli.Context, node *client.Client, selected revocation) error {
	if selected.node != nil {
		return revokeNodeCertificates(ctx, c, node, *selected.node)
	}

	if selected.cluster != "" {
		members, err := node.Members(ctx)
		if err != nil {
			return err
		}
		if members.Cluster != selected.cluster {
			return fmt.Errorf("the certificate belongs to cluster %q, but this is %q; connect to that cluster",
				selected.cluster, members.Cluster)
		}
	}

	r := selected.operator
	done, err := client.RouteRevoke.Call(ctx, node, nil, r)
	if err := output.Changed(c, done, err); err != nil {
		return err
	}

	if r.Serial == "" {
		output.Notice(c, "the name %q was not checked against issued certificates; check its spelling and case", r.Operator)
		output.Notice(c, "certificates that are issued for %s within the next hour are revoked, too; until then, use another name",
			r.Operator)
		recorded, _ := nodeCertificates(node, ctx) // only for a hint
		if slices.ContainsFunc(recorded, func(cert client.NodeCertificate) bool { return cert.Node == r.Operator }) {
			output.Warning(c, "NAME means an operator, so the certificates of node %s are unchanged; to revoke them: %s",
				r.Operator, suggest.Command("eider certificate revoke --node-id=%v", r.Operator))
		}
	} else {
		output.Notice(c, "other certificates of %s stay valid, including those from before a renewal; to revoke all: %s",
			r.Operator, suggest.Command("eider certificate revoke %v", r.Operator))
	}
	return nil
}

func revocations(node *client.Client, ctx context.Context) ([]tokens.Revocation, error) { //nolint:revive // as a method of Client
	return client.RouteRevocations.Call(ctx, node, nil, client.NoBody{})
}

func formatRevocation(r *tokens.Revocation) string {
	return fmt.Sprintf("%s\t%s\t%s\t%s", r.Operator, cmp.Or(r.Serial, "all"), r.Revoked.Format(time.RFC3339), output.OrDash(r.By))
}

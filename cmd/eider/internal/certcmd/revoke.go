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

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

func revokeCommand() *cli.Command {
	return command.Client(command.Changes, "revoke", "revoke the certificates of an operator", "[NAME]",
		command.Help("With NAME it revokes all certificates of that operator whose validity has started; "+
			"the validity starts an hour before a certificate is issued.\n"+
			"NAME is not checked against issued certificates: a misspelled name is accepted, and the intended one stays valid.\n"+
			"With --file it revokes only that certificate. All nodes reject it, also on open connections, "+
			"and its web sessions end.\nA revocation cannot be undone. Tokens and users that the operator has created stay valid.",
			"eider certificate revoke alice",
			"eider certificate revoke --file tls/operator-alice.pem"),
		option.RequestFlags(option.StringFlag("file", "`FILE` of the only certificate to revoke")),
		parseRevocation, revokeCertificates)
}

func revokedCommand() *cli.Command {
	return command.Client(command.Reads, "revoked", "list the revoked operator certificates", "",
		command.Help("SERIAL is all if the revocation covers all certificates whose validity had started by then.",
			"eider certificate revoked"),
		option.RequestFlags(), cmdline.NoArgs, command.PrintList(revocations, "OPERATOR\tSERIAL\tREVOKED\tBY", formatRevocation))
}

func parseRevocation(c *cli.Context) (client.CertificateSelection, error) {
	file := c.String("file")
	if file == "" {
		name := c.Args().First()
		if err := cmdline.CheckArgs(c, 1, 1, "the NAME of an operator"); err != nil {
			return client.CertificateSelection{}, err
		}
		if looksLikeCertificateFile(name) {
			return client.CertificateSelection{}, cmdline.Errorf(c, "%q looks like a file, not the name of an operator; use --file", name)
		}
		return client.CertificateSelection{Operator: name}, nil
	}
	if err := cmdline.CheckArgs(c, 0, 0, "either NAME or --file"); err != nil {
		return client.CertificateSelection{}, err
	}
	certs, err := pki.ReadCertificates(file)
	if err != nil {
		return client.CertificateSelection{}, err
	}
	name, err := pki.NameOf(certs[0])
	if err != nil || name.Role != pki.RoleOperator {
		return client.CertificateSelection{}, fmt.Errorf("%s is not the certificate of an operator; "+
			"to withdraw that of a node, replace the CA: eider certificate rotate-ca", file)
	}
	return client.CertificateSelection{Operator: name.ID, Serial: tokens.CertificateOf(name.ID, certs[0]).Serial}, nil
}

func looksLikeCertificateFile(name string) bool {
	_, err := pki.ReadCertificates(name)
	return err == nil || strings.ContainsAny(name, `/\`) ||
		slices.Contains([]string{".pem", ".crt", ".cer", ".key"}, strings.ToLower(filepath.Ext(name)))
}

func revokeCertificates(ctx context.Context, c *cli.Context, node *client.Client, r client.CertificateSelection) error {
	done, err := client.RouteRevoke.Call(ctx, node, nil, r)
	if err := output.Changed(c, done, err); err != nil {
		return err
	}
	if r.Serial == "" {
		output.Notice(c, "the name %q was not checked against issued certificates; check its spelling and case", r.Operator)
		output.Notice(c, "certificates that are issued for %s within the next hour are revoked, too; until then, use another name",
			r.Operator)
	}
	return nil
}

func revocations(node *client.Client, ctx context.Context) ([]tokens.Revocation, error) { //nolint:revive // as a method of Client
	return client.RouteRevocations.Call(ctx, node, nil, client.NoBody{})
}

func formatRevocation(r *tokens.Revocation) string {
	return fmt.Sprintf("%s\t%s\t%s\t%s", r.Operator, cmp.Or(r.Serial, "all"), r.Revoked.Format(time.RFC3339), output.OrDash(r.By))
}

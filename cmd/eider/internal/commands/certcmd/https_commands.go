package certcmd

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/usertext"
)

const (
	enableTimeout  = 6 * time.Minute // longer than an order
	disableTimeout = 30 * time.Second
	maxFile        = 32 << 10 // bytes
)

// HTTPS returns the command group.
func HTTPS() *cli.Command {
	return command.Group("https", "serve the web interface with a public certificate",
		command.Client(command.ChangesAccess, "enable", "obtain certificates, and open the HTTPS port", "[NAME]",
			command.Help("Each full node orders and renews its certificate. If NAME has no addresses, it gets those of the nodes.\n"+
				"Run it again to change options, or to retry at once; NAME and omitted options keep their values.",
				"eider https enable dns.example.org --agree-terms",
				"eider https enable --allow 192.0.2.0/24",
				"eider https enable --cluster-ca"),
			option.ConnectionFlags(
				option.BoolFlag("agree-terms", "agree to the terms of the CA"),
				&cli.IntFlag{Name: "port", Usage: "TCP `PORT` of the listener", Value: 443},
				&cli.StringSliceFlag{Name: "allow", Usage: "`PREFIXES` of the allowed clients, separated by commas; default: any"},
				option.StringFlag("serve", "`CONTENT` of the listener: web (default), dyndns (only DynDNS2), or none (no listener)"),
				option.StringFlag("directory", "ACME directory `URL` of the CA; default: Let's Encrypt"),
				option.StringFlag("directory-ca", "`FILE` with the CA certificate that verifies this URL"),
				option.StringFlag("email", "contact `ADDRESS`, for CAs that require one"),
				option.StringFlag("eab-id", "key `IDENTIFIER` for external account binding"),
				option.StringFlag("eab-key-file", "`FILE` with its key; - is standard input"),
				option.BoolFlag("cluster-ca", "use the certificates of the nodes instead of a public CA"),
				option.TimeoutFlag(enableTimeout), option.JSONFlag()),
			parseRequest, enable),
		command.Client(command.Reads, "status", "show the address and certificate of each node", "",
			command.Help("`eider cluster health` also reports failures.", "eider https status"),
			option.RequestFlags(), cmdline.NoArgs, status),
		command.Client(command.ChangesAccess, "disable", "close the HTTPS port, and stop renewals", "",
			command.Help("It also removes the addresses that `eider https enable` has added, and forgets all options except --allow.",
				"eider https disable"),
			option.ConnectionFlags(option.TimeoutFlag(disableTimeout), option.JSONFlag()), cmdline.NoArgs, disable))
}

func parseRequest(c *cli.Context) (in client.HTTPSRequest, err error) {
	if err := cmdline.CheckArgs(c, 0, 1, "[NAME]"); err != nil {
		return in, err
	}
	in = client.HTTPSRequest{
		Name: c.Args().First(), AgreeTerms: c.Bool("agree-terms"), Serve: c.String("serve"), ClusterCA: c.Bool("cluster-ca"),
		Directory: c.String("directory"), Email: c.String("email"), EABID: c.String("eab-id"),
	}
	if c.IsSet("port") {
		in.Port = new(c.Int("port"))
	}
	for _, list := range c.StringSlice("allow") {
		in.Allow = append(in.Allow, strings.Split(list, ",")...)
	}
	if in.DirectoryCA, err = readFlagFile(c, "directory-ca"); err == nil {
		in.EABKey, err = readFlagFile(c, "eab-key-file")
	}
	return in, err
}

// readFlagFile returns the content of the file that a flag names, or "" without the flag.
func readFlagFile(c *cli.Context, flag string) (string, error) {
	path := c.String(flag)
	in := c.App.Reader
	if path == "" {
		return "", nil
	}
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return "", fmt.Errorf("--%s: %w", flag, err)
		}
		defer f.Close()
		in = f
	}
	data, err := usertext.ReadAll(in, path, maxFile)
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flag, err)
	}
	if len(data) == 0 {
		return "", fmt.Errorf("--%s: %s must have 1 to %d bytes", flag, path, maxFile)
	}
	return strings.ToValidUTF8(string(data), "?"), nil
}

func enable(ctx context.Context, c *cli.Context, node *client.Client, in client.HTTPSRequest) error {
	done, err := client.RouteEnableHTTPS.Call(ctx, node, nil, in)
	if err != nil {
		return err
	}

	if done.Warning != "" {
		output.Warning(c, "%s", done.Warning)
	}
	if c.Bool(option.DryRun) {
		return nil
	}
	if len(done.Addresses) > 0 {
		output.Notice(c, "%s has the addresses of the nodes: %s", done.Name, strings.Join(done.Addresses, ", "))
	}

	onlyAllow := len(in.Allow) > 0 && reflect.DeepEqual(in, client.HTTPSRequest{Allow: in.Allow})
	onlyReduces := in.Serve != "" && in.Serve != "web" && reflect.DeepEqual(in, client.HTTPSRequest{Serve: in.Serve, Allow: in.Allow})
	nodes, err := await(ctx, c, node, func(n *nodeStatus) (bool, string) {
		isInEffect := n.Revision >= done.Revision && (n.Serve == "none" || n.URL != "")
		if onlyReduces && isInEffect && n.OrderError != "" { // the status shows the error
			return true, n.ListenError
		}
		if onlyAllow && n.Revision >= done.Revision { // it is in effect, whatever the state of the certificate
			return true, ""
		}
		return n.outcome(done.Revision)
	})
	if err != nil {
		return fmt.Errorf("%w; the settings are stored, and the nodes keep trying: see `eider https status`", err)
	}
	return printStatus(c, nodes)
}

func disable(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	done, err := client.RouteDisableHTTPS.Call(ctx, node, nil, client.NoBody{})
	if done.Warning != "" {
		output.Warning(c, "%s", done.Warning)
	}
	if err != nil || c.Bool(option.DryRun) {
		return err
	}
	nodes, err := await(ctx, c, node, func(n *nodeStatus) (bool, string) { return n.Serve == "", "" })
	if err != nil {
		return fmt.Errorf("%w; the change is stored: see `eider https status`", err)
	}
	return printStatus(c, nodes)
}

package accesscmd

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/suggest"
)

func Web() *cli.Command {
	return command.Client(command.ChangesHost, "web", "print a sign-in link for the web interface", "",
		command.Help("The link is valid for 10 minutes and grants full access for 12 hours. Changes appear in the history under your name.",
			"eider web",
			"eider web --url https://dns.example.org        # if browsers do not reach the node at its http_loc"),
		option.ConnectionFlags(
			webURLFlag(), option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
		parseWebURL, createSignInLink)
}

func webURLFlag() cli.Flag {
	return option.StringFlag("url", "base `URL` at which a browser reaches the node")
}

func createSignInLink(ctx context.Context, c *cli.Context, node *client.Client, baseURL string) error {
	created, err := node.WebLink(ctx)
	if err != nil {
		return err
	}
	created.Link = withBaseURL(created.Link, baseURL)
	warnBlockedPort(c, created.Link)
	if c.Bool("json") {
		return output.JSON(c, created)
	}
	output.Line(c, "%s", created.Link)
	output.Notice(c, "the link signs in as %s and is valid until %s", created.Who, created.Until.Local().Format(time.TimeOnly))
	explainTunnel(c, node, created.Link)
	return nil
}

// checkWebURL validates --url; "" stands for the URL that the node reports.
func checkWebURL(text string) error {
	if text == "" {
		return nil
	}
	return config.CheckURL(text)
}

// withBaseURL replaces the base URL of a link, unless at is "".
func withBaseURL(link, at string) string {
	i := strings.Index(link, "/ui/")
	if at == "" || i < 0 {
		return link
	}
	return strings.TrimRight(at, "/") + link[i:]
}

// explainTunnel prints to standard error how to open a link to a loopback address on another
// computer.
func explainTunnel(c *cli.Context, node *client.Client, link string) {
	if c.String("url") != "" {
		return // the user knows how the browser reaches the node
	}
	if command := Tunnel(node, link); command != "" {
		output.Notice(c,
			"to open it on another computer, first run there: %s\neider: for a public address, see `eider https enable --help`; "+
				"behind a reverse proxy, run `eider config set external_url=URL`",
			command)
		if strings.HasPrefix(link, "https:") {
			output.Notice(c, "the browser warns unless it trusts the node's certificate for this loopback address")
		}
	}
}

// Tunnel returns the command with which another computer can open a link of a node, or "" if it needs none.
func Tunnel(node *client.Client, link string) string {
	return tunnelCommand(link, nodeHost(node), os.Getenv("KUBERNETES_SERVICE_HOST") != "")
}

// tunnelCommand returns the command that forwards the port of a link from host, which may be a pod.
// It returns "" unless the link leads to a loopback address.
func tunnelCommand(link, host string, isPod bool) string {
	u, err := url.Parse(link)
	if err != nil || u.Port() == "" {
		return ""
	}
	if ip, err := netip.ParseAddr(u.Hostname()); u.Hostname() != "localhost" && (err != nil || !ip.IsLoopback()) {
		return ""
	}
	if isPod {
		return suggest.Command("kubectl port-forward %v %v", host, u.Port())
	}
	return suggest.Command("ssh -N -L %v:%v %v", u.Port(), u.Host, host)
}

// nodeHost returns the host name of a node that other computers can probably resolve.
func nodeHost(node *client.Client) string {
	if network, addr := client.SplitAddr(node.Addr()); network == "tcp" {
		if host, _, err := net.SplitHostPort(addr); err == nil && host != "localhost" {
			if ip, err := netip.ParseAddr(host); err != nil || !ip.IsLoopback() {
				return host
			}
		}
	}
	name, err := os.Hostname()
	if err != nil {
		return "HOST"
	}
	return name
}

// blockedPorts are the ports above 1023 that browsers block (Fetch Standard, "Port blocking").
var blockedPorts = []string{
	"1719", "1720", "1723", "2049", "3659", "4045", "4190", "5060", "5061", "6000", "6566",
	"6665", "6666", "6667", "6668", "6669", "6679", "6697", "10080",
}

// warnBlockedPort prints a warning if browsers block the port of a link.
func warnBlockedPort(c *cli.Context, link string) {
	u, err := url.Parse(link)
	if err == nil && slices.Contains(blockedPorts, u.Port()) {
		output.Warning(c, "browsers block port %s; change http_loc, or set --url to the URL at which a browser reaches the node", u.Port())
	}
}

// parseWebURL returns --url, the URL at which a browser reaches the node; "" if it is not set.
func parseWebURL(c *cli.Context) (string, error) {
	baseURL := c.String("url")
	if err := checkWebURL(baseURL); err != nil {
		return "", cmdline.Errorf(c, "--url: %w", err)
	}
	return baseURL, cmdline.CheckArgs(c, 0, 0, "no argument")
}

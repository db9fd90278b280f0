package zonecmd

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store/util/phrase"
)

// uploadTimeout limits the time to copy a database to all nodes.
const uploadTimeout = 2 * time.Minute

// warnNoGeoIP prints a warning if a view by country has no GeoIP database.
func warnNoGeoIP(ctx context.Context, c *cli.Context, node *client.Client) error {
	has, err := node.HasGeoIP(ctx)
	if err == nil && !has {
		output.Warning(c, "without a GeoIP database, views by country have no clients; to install one: eider view geoip FILE.mmdb")
	}
	return err
}

// parseGeoIPFile returns the path of a GeoIP database, "" to show or remove the current one.
func parseGeoIPFile(c *cli.Context) (string, error) {
	if c.Bool("remove") && c.Args().Present() {
		return "", cmdline.Errorf(c, "--remove takes no file")
	}
	return cmdline.OptionalArg("[FILE.mmdb]")(c)
}

func updateGeoIP(ctx context.Context, c *cli.Context, node *client.Client, path string) error {
	if c.Bool("remove") {
		_, err := client.RouteRemoveGeoIP.Call(ctx, node, nil, client.NoBody{})
		return output.QuietOutcome(c, err)
	}
	m, err := showOrInstallGeoIP(ctx, node, path)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, m)
	}
	output.Line(c, "%s of %s, %s", m.Kind, m.Built.Format(time.DateOnly), phrase.Count(m.Networks, "network"))
	output.Line(c, "continents: %s", strings.Join(m.Continents, " "))
	output.Line(c, "countries: %s", strings.Join(m.Countries, " "))
	return nil
}

// showOrInstallGeoIP installs the database at path, if any, and returns the summary of the current one.
func showOrInstallGeoIP(ctx context.Context, node *client.Client, path string) (geoip.Summary, error) {
	if path == "" {
		return client.RouteGeoIP.Call(ctx, node, nil, client.NoBody{})
	}
	database, err := os.ReadFile(path)
	if err != nil {
		return geoip.Summary{}, err
	}
	return client.RouteSetGeoIP.Call(ctx, node, nil, database)
}

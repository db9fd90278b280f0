package viewcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/geoip"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/nameserver/countries"
)

// uploadTimeout limits the time to copy a database to all nodes.
const uploadTimeout = 2 * time.Minute

// warnNoGeoIP prints a warning if a view by country has no GeoIP database.
func warnNoGeoIP(ctx context.Context, c *cli.Context, node *client.Client) error {
	has, err := geoip.IsInstalled(ctx, node)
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

func updateGeoIP(ctx context.Context, c *cli.Context, node *client.Client, path string) (err error) {
	if c.Bool("remove") {
		_, err := client.Call[struct{}](ctx, node, http.MethodDelete, geoip.Route, nil)
		return output.QuietOutcome(c, err)
	}
	method, database := http.MethodGet, []byte(nil)
	if path != "" {
		method = http.MethodPut
		if database, err = os.ReadFile(path); err != nil {
			return err
		}
	}
	resp, err := node.Request(ctx, method, geoip.Route, database)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var m countries.Summary
	if err := json.NewDecoder(resp.Body).Decode(&m); err != nil {
		return fmt.Errorf("invalid response of the node: %w", err)
	}
	if c.Bool("json") {
		return output.JSON(c, m)
	}
	output.Line(c, "%s of %s, %s", m.Kind, m.Built.Format(time.DateOnly), operator.Count(m.Networks, "network"))
	output.Line(c, "continents: %s", strings.Join(m.Continents, " "))
	output.Line(c, "countries: %s", strings.Join(m.Countries, " "))
	return nil
}

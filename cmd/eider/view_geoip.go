package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/countries"
)

const countriesRoute = "/eider/v1/countries"

// uploadTimeout limits the time to copy a database to all nodes.
const uploadTimeout = 2 * time.Minute

// warnNoGeoIP prints a warning if a view by country has no GeoIP database.
func warnNoGeoIP(ctx context.Context, c *cli.Context, node *client.Client) error {
	has, err := hasGeoIP(ctx, node)
	if err == nil && !has {
		printWarning(c, "without a GeoIP database, views by country have no clients; to install one: eider view geoip FILE.mmdb")
	}
	return err
}

// hasGeoIP reports whether the cluster has a GeoIP database.
func hasGeoIP(ctx context.Context, node *client.Client) (bool, error) {
	_, err := client.Call[countries.Summary](ctx, node, http.MethodGet, countriesRoute, nil)
	var said *client.RequestError
	if errors.As(err, &said) && said.Status == http.StatusNotFound {
		return false, nil
	}
	return err == nil, err
}

// parseGeoIPFile returns the path of a GeoIP database, "" to show or remove the current one.
func parseGeoIPFile(c *cli.Context) (string, error) {
	if c.Bool("remove") && c.Args().Present() {
		return "", usageErrorf(c, "--remove takes no file")
	}
	return optionalArg("[FILE.mmdb]")(c)
}

func updateGeoIP(ctx context.Context, c *cli.Context, node *client.Client, path string) (err error) {
	if c.Bool("remove") {
		_, err := client.Call[struct{}](ctx, node, http.MethodDelete, countriesRoute, nil)
		return printQuietOutcome(c, err)
	}
	method, database := http.MethodGet, []byte(nil)
	if path != "" {
		method = http.MethodPut
		if database, err = os.ReadFile(path); err != nil {
			return err
		}
	}
	resp, err := node.Request(ctx, method, countriesRoute, database)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var m countries.Summary
	if err := json.NewDecoder(resp.Body).Decode(&m); err != nil {
		return fmt.Errorf("invalid response of the node: %w", err)
	}
	if c.Bool("json") {
		return writeJSON(c, m)
	}
	printLine(c, "%s of %s, %s", m.Kind, m.Built.Format(time.DateOnly), operator.Count(m.Networks, "network"))
	printLine(c, "continents: %s", strings.Join(m.Continents, " "))
	printLine(c, "countries: %s", strings.Join(m.Countries, " "))
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
)

// maxWait is the maximum of --wait.
const maxWait = 10 * time.Minute

// waitFlag returns the flag for waitForSecondaries.
func waitFlag() cli.Flag {
	return &cli.DurationFlag{
		Name:        "wait",
		DefaultText: "no wait",
		Usage:       "wait up to `DURATION` for all secondaries, for example 30s; status 1 if some are behind",
		Action: func(c *cli.Context, d time.Duration) error {
			if d <= 0 || d > maxWait {
				return usageErrorf(c, "--wait: %v is not between 0 and %v; for example 30s", d, maxWait)
			}
			return nil
		},
	}
}

// waitForSecondaries waits up to --wait until all secondaries have the changed zones. It returns an
// error if some have not, although the change itself succeeded.
func waitForSecondaries(c *cli.Context, node *client.Client, zones ...zoneSerial) error {
	if !c.IsSet("wait") || c.Bool("dry-run") {
		return nil
	}
	end := time.Now().Add(c.Duration("wait"))
	ctx, cancel := context.WithDeadline(c.Context, end.Add(defaultTimeout)) // --timeout was for the change
	defer cancel()
	var lacking []string
	for _, z := range zones {
		q := url.Values{"within": {max(time.Until(end), 0).String()}}
		if z.Serial != 0 { // 0 stands for the current serial
			q.Set("serial", strconv.FormatUint(uint64(z.Serial), 10))
		}
		done, err := client.Call[struct {
			Arrived bool
			Lacking []laggingZone
			Error   string
		}](ctx, node, http.MethodGet, "/eider/v1/zones/"+url.PathEscape(z.Zone)+"/arrived?"+q.Encode(), nil)
		switch {
		case err != nil:
			return fmt.Errorf("the change succeeded, but the state of the secondaries is unknown: %w", err)
		case done.Error != "":
			return fmt.Errorf("the change succeeded, but the state of the secondaries is unknown: %s", done.Error)
		}
		for _, r := range done.Lacking {
			lacking = append(lacking, fmt.Sprintf("%s at %s (%s)", r.Zone, r.Secondary, r.Why))
		}
	}
	if lacking == nil {
		return nil
	}
	more := ""
	if n := len(lacking) - maxListedSecondaries; n > 0 {
		lacking, more = lacking[:maxListedSecondaries], fmt.Sprintf(", and %d more", n)
	}
	return errors.New("the change succeeded, but some secondaries are still behind after " + c.Duration("wait").String() +
		": " + strings.Join(lacking, ", ") + more + "; `eider zone propagation` lists the secondaries that are behind")
}

// maxListedSecondaries is the maximum number of secondaries in an error.
const maxListedSecondaries = 10

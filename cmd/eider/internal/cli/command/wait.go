package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// WaitForSecondaries waits up to --wait until all secondaries have the changed zones. It returns an
// error if some have not, although the change itself succeeded.
func WaitForSecondaries(c *cli.Context, node *client.Client, zones ...output.ZoneSerial) error {
	if !c.IsSet("wait") || c.Bool("dry-run") {
		return nil
	}
	end := time.Now().Add(c.Duration("wait"))
	ctx, cancel := context.WithDeadline(c.Context, end.Add(option.DefaultTimeout)) // --timeout was for the change
	defer cancel()

	var lacking []string
	unawaited := map[string]bool{}
	hadNobody := len(zones) > 0
	for len(zones) > 0 {
		count := countForOneRequest(zones)
		done, err := awaitZones(ctx, node, zones[:count], max(time.Until(end), 0))
		switch {
		case err != nil:
			return fmt.Errorf("the change succeeded, but the state of the secondaries is unknown: %w", err)
		case done.Error != "":
			return fmt.Errorf("the change succeeded, but the state of the secondaries is unknown: %s", done.Error)
		}

		zones = zones[count:]
		hadNobody = hadNobody && done.NoSecondaries
		for _, s := range done.Lacking {
			lacking = append(lacking, fmt.Sprintf("%s at %s (%s)", s.Zone, s.Secondary, s.Why))
		}
		for _, server := range done.Unawaited {
			unawaited[server.Name+" at "+server.Address] = true
		}
	}

	if len(unawaited) > 0 {
		output.Notice(c, "--wait did not wait for %s; to wait for a secondary that answers queries from the nodes, "+
			"add its address to the zone setting notify=", strings.Join(slices.Sorted(maps.Keys(unawaited)), ", "))
	}
	if hadNobody {
		output.Notice(c, "--wait had no secondary to wait for; `eider zone propagation ZONE` lists the servers of a zone")
	}
	if lacking == nil {
		return nil
	}

	listed := lacking[:min(len(lacking), maxListedSecondaries)]
	more := phrase.AndMore(", ", len(lacking)-len(listed))
	return errors.New("the change succeeded, but some secondaries are still behind after " + c.Duration("wait").String() +
		": " + strings.Join(listed, ", ") + more + "; `eider zone propagation` lists the secondaries that are behind")
}

// maxWaitQuery is the approximate size of the parameters of one request, in bytes. Proxies limit it.
const maxWaitQuery = 6 << 10

// countForOneRequest returns the number of the first zones that fit into one request.
func countForOneRequest(zones []output.ZoneSerial) (count int) {
	for size := 0; count < len(zones) && size < maxWaitQuery; count++ {
		size += len("&zone=%2C4294967295") + len(url.QueryEscape(zones[count].Zone))
	}
	return count
}

// awaitZones sends one request.
func awaitZones(ctx context.Context, node *client.Client, zones []output.ZoneSerial, within time.Duration) (client.SecondaryStatus, error) {
	q := url.Values{"within": {within.String()}}
	serials := make([]string, len(zones))
	for i, z := range zones {
		q.Add("zone", z.Zone)
		if z.Serial != 0 { // 0 stands for the current serial
			serials[i] = strconv.FormatUint(uint64(z.Serial), 10)
		}
	}

	if len(zones) == 1 {
		q.Set("serial", serials[0])
		return client.RouteAwaitSecondaries.Call(ctx, node, q, client.NoBody{})
	}
	q.Set("serials", strings.Join(serials, ","))
	return client.RouteAwaitZones.Call(ctx, node, q, client.NoBody{})
}

// maxListedSecondaries is the maximum number of secondaries in an error.
const maxListedSecondaries = 10

// ZoneSetting returns a setting of a zone in the format of `zone set`, or "" if it is not set or cannot be read.
func ZoneSetting(c *cli.Context, node *client.Client, zone, key string) string {
	ctx, cancel := dial.HintContext(c)
	defer cancel()
	apex, _ := record.ParseName(zone) // was formatted from a name
	detail, _ := node.Zone(ctx, apex) // it has no settings after an error
	for _, s := range detail.Settings {
		if s.Set && s.Key == key {
			return s.Value
		}
	}
	return ""
}

// FinishRestoring prints the result of an undo or a rollback, and returns its exit status.
func FinishRestoring(c *cli.Context, node *client.Client, done client.ChangeResult) error {
	changed := output.ZoneSerials(done.Zones)
	done.Zones = slices.DeleteFunc(done.Zones, func(z client.ZoneInfo) bool { // scripts expect only their own zones
		return record.Feed(ZoneSetting(c, node, z.Zone, "feed")) == record.FeedAllZones
	})
	if err := output.ChangeResult(c, done, fmt.Sprintf("%s index=%d", done.Status, done.Index)); err != nil {
		return err
	}
	if err := WaitForSecondaries(c, node, changed...); err != nil || len(done.NotUndone) == 0 {
		return err
	}
	return exit.StatusError(exit.PartlyUndone)
}

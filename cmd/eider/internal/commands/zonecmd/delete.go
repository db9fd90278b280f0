package zonecmd

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

func deleteZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	if dry := output.DryRunOf(c); dry != nil {
		dry.OmitsDifferences = true // scripts expect one line
	}
	op := record.DeleteZoneOp(apex)
	if c.Bool("force") {
		op.Flags = record.OpLenient
	}
	if err := proposeZoneChange(ctx, c, node, []record.Op{op}); err != nil || c.Bool("dry-run") {
		return err
	}
	reading, cancel := dial.HintContext(c)
	defer cancel()
	var until time.Time
	_, err := node.DeletedZones(reading, func(z history.DeletedZone) error {
		if z.Zone == apex.String() {
			until = z.Until
		}
		return nil
	})
	if err == nil && !until.IsZero() {
		undelete := suggest.Command("eider zone undelete %v", apex)
		operator.Hint(ctx, fmt.Sprintf("to restore the zone until %s: %s", until.Format(time.DateOnly), undelete))
	}
	return nil
}

// parseUndelete returns the operation that restores a deleted zone.
func parseUndelete(c *cli.Context) (op record.Op, err error) {
	op.Kind = record.OpZoneUndelete
	if op.Name, err = cmdline.ZoneArg(c); err == nil && c.String("serial") != "" {
		serial, err := parseSerial(c, c.String("serial"))
		return op.WithSerial(serial), err
	}
	return op, err
}

func undeleteZone(ctx context.Context, c *cli.Context, node *client.Client, op record.Op) error {
	return proposeZoneChange(ctx, c, node, []record.Op{op})
}

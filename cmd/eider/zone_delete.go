package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// warnNotRestorable prints a warning if the deleted zone cannot be restored, because the cluster is
// being upgraded from a release that does not retain deleted zones.
func warnNotRestorable(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	undelete := record.Change{Ops: []record.Op{{Kind: record.OpZoneUndelete, Owner: apex}}}
	encoded, err := undelete.AppendBinary(nil)
	if err != nil {
		return err
	}
	if st, err := node.Status(ctx); err == nil && st.ClusterLevel > 0 && st.ClusterLevel < record.Level(encoded) {
		printNotice(c, "%s cannot be restored, because deleted zones are not kept during an upgrade; "+
			"to save a zone before you delete it: eider zone dump ZONE",
			strings.TrimSuffix(apex.String(), "."))
	}
	return nil
}

func deleteZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	op := record.Op{Kind: record.OpZoneDelete, Owner: apex}
	if c.Bool("force") {
		op.Flags = record.OpLenient
	}
	if err := proposeZoneChange(ctx, c, node, apex, []record.Op{op}, "will remain and would apply to a new zone of that name"); err != nil {
		return err
	}
	ctx, cancel := hintContext(c)
	defer cancel()
	if !c.Bool("dry-run") {
		var until time.Time
		_, err := node.DeletedZones(ctx, func(z history.DeletedZone) error {
			if z.Zone == apex.String() {
				until = z.Until
			}
			return nil
		})
		if err != nil {
			return nil //nolint:nilerr // the zone was deleted
		}
		if !until.IsZero() {
			printNotice(c, "to restore the zone until %s: %s", until.Format(time.DateOnly), suggest.Command("eider zone undelete %v", apex))
			return nil
		}
	}
	return warnNotRestorable(ctx, c, node, apex)
}

// parseUndelete returns the operation that restores a deleted zone.
func parseUndelete(c *cli.Context) (op record.Op, err error) {
	op.Kind = record.OpZoneUndelete
	if op.Owner, err = zoneArg(c); err == nil && c.String("serial") != "" {
		serial, err := parseSerial(c, c.String("serial"))
		return op.WithSerial(serial), err
	}
	return op, err
}

func undeleteZone(ctx context.Context, c *cli.Context, node *client.Client, op record.Op) error {
	err := proposeZoneChange(ctx, c, node, op.Owner, []record.Op{op}, "will apply to it again")
	var answer *client.RequestError
	if errors.As(err, &answer) && strings.Contains(answer.Text, "this build knows") {
		return fmt.Errorf("%w: the connected node runs an older release that cannot restore zones; upgrade it first", err)
	}
	return err
}

package zonecmd

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
)

// serialRange is a zone between two of its serials; to is nil for the current serial.
type serialRange struct {
	apex record.Name
	from uint32
	to   *uint32
}

func parseSerialRange(c *cli.Context) (r serialRange, err error) {
	if r.apex, err = cmdline.FirstNameArg(c, "ZONE", 2, 3, "ZONE FROM [TO]"); err != nil {
		return r, err
	}
	if r.from, err = parseSerial(c, c.Args().Get(1)); err == nil && c.NArg() == 3 {
		r.to = new(uint32)
		*r.to, err = parseSerial(c, c.Args().Get(2))
	}
	return r, err
}

func diffZone(ctx context.Context, c *cli.Context, node *client.Client, r serialRange) error {
	return output.Stream(c, func(each func(history.DiffLine) error) (uint64, error) {
		return node.Diff(ctx, r.apex, r.from, r.to, each)
	},
		func(w io.Writer, l history.DiffLine) error {
			_, err := fmt.Fprintln(w, l)
			return err
		})
}

// parseSerial parses the serial of a zone.
func parseSerial(c *cli.Context, text string) (uint32, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, cmdline.Errorf(c, "invalid serial %q; `eider zone history ZONE` lists them", text)
	}
	return uint32(n), nil
}

func parseHistoryQuery(c *cli.Context) (record.Name, error) {
	if c.Uint("limit") > record.MaxJournalCount {
		return "", cmdline.Errorf(c, "--limit: at most %d changes of a zone are kept", record.MaxJournalCount)
	}
	return cmdline.ZoneArg(c)
}

func listZoneHistory(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	return output.Changes(c,
		func(each func(history.ChangeEntry) error) (uint64, history.ShortHistory, error) {
			return node.HistoryWithStart(ctx, apex, uint32(c.Uint("limit")), c.Bool("dnssec"), each)
		},
		func(w io.Writer, e history.ChangeEntry) error { return output.ZoneChange(c, w, e, false) })
}

// zoneVersion is the content of a zone at a serial.
type zoneVersion struct {
	apex   record.Name
	serial uint32
}

func parseRollback(c *cli.Context) (v zoneVersion, err error) {
	if v.apex, err = cmdline.FirstNameArg(c, "ZONE", 2, 2, "ZONE SERIAL"); err == nil {
		v.serial, err = parseSerial(c, c.Args().Get(1))
	}
	return v, err
}

func rollbackZone(ctx context.Context, c *cli.Context, node *client.Client, v zoneVersion) error {
	done, err := node.RollbackWithOptions(ctx, v.apex, v.serial, option.OfChange(c))
	if err != nil {
		return err
	}
	return command.FinishRestoring(c, node, done)
}

package zonecmd

import (
	"bufio"
	"context"
	"errors"
	"io"
	"iter"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// writeDump writes a zone as a zone file, or with --json as one object for each record.
func writeDump(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, w io.Writer) (index uint64, err error) {
	if !c.Bool("json") {
		return node.Dump(ctx, apex, w)
	}
	out := bufio.NewWriter(w)
	index, err = node.Records(ctx, client.Filter{Zone: apex}, func(r history.Record) error { return output.EncodeJSON(out, r) })
	return index, errors.Join(err, out.Flush())
}

// writeRRsets is writeDump for RRsets in memory.
func writeRRsets(c *cli.Context, w io.Writer, apex record.Name, sets iter.Seq[record.RRset]) error {
	if !c.Bool("json") {
		return zonefile.Format(w, apex, sets)
	}
	out := bufio.NewWriter(w)
	for set := range sets {
		for r := range history.RecordsOf(set, func(record.Type) bool { return true }) {
			if err := output.EncodeJSON(out, r); err != nil {
				return err
			}
		}
	}
	return out.Flush()
}

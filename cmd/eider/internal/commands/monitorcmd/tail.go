package monitorcmd

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

func Tail() *cli.Command {
	return command.Client(command.Reads, "tail", "show queries in real time", "",
		command.Help(fmt.Sprintf("Columns: time, client, transport, name, type, response code, "+
			"size of the response in bytes, and the duration of transfers, updates and signed queries.\n"+
			"For UPDATE and NOTIFY messages, the type column contains that name. "+
			"DROPPED instead of a response code means that the rate limit suppressed the response.\n"+
			"It shows queries to the connected node, at most %d per second; the summary contains the number of hidden ones.\n"+
			"It requires the role admin, since it reveals client addresses.",
			tail.MaxRate),
			"eider tail",
			"eider tail --zone example.com --type MX",
			"eider tail --rcode NXDOMAIN --from 192.0.2.0/24 --json | jq -r .name",
			"eider tail --top --for 10s"),
		option.ConnectionFlags(option.ZoneNameFlag("only names in or below `ZONE`, which need not exist"),
			option.StringFlag("type", "only queries of `TYPE`, or UPDATE or NOTIFY"),
			option.StringFlag("rcode", "only responses with `RCODE`, or dropped"),
			option.StringFlag("from", "only clients in `PREFIX`, or one address"),
			option.StringFlag("sample", "show a random sample of one in `N` queries"),
			&cli.StringFlag{
				Name:  "for",
				Value: "60s",
				Usage: fmt.Sprintf("stop after `DURATION`, at most %.0fm", tail.MaxDuration.Minutes()),
			},
			option.BoolFlag("top", "show only the most frequent names, clients and zones at the end"), option.JSONFlag()),
		parseTail, tailQueries)
}

func tailQueries(ctx context.Context, c *cli.Context, node *client.Client, f tail.Filter) error {
	status, err := node.Status(ctx)
	if err != nil {
		return err
	}
	output.Notice(c, "watching only the queries to node %s", status.ID)

	show := func(q tail.Query) error { return output.JSON(c, q) }
	if !c.Bool("json") {
		show = (&tailColumns{out: c.App.Writer}).printQuery
	}
	sum, err := node.Tail(ctx, f, show)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, map[string]any{"summary": sum})
	}
	if ctx.Err() != nil && output.IsTerminal(c.App.Reader) {
		output.Line(c, "") // start a new line after the ^C of the terminal
	}
	return printTailSummary(c.App.Writer, f, &sum)
}

// tailColumns prints queries in columns that grow with their content.
type tailColumns struct {
	out          io.Writer
	client, name int // widths
}

// maxNameColumn limits the width of the name column, so that one long name does not widen all
// lines.
const maxNameColumn = 48

func (t *tailColumns) printQuery(q tail.Query) error {
	conn := "-"
	name := q.Name
	kind := q.Type
	took := ""
	if q.Client.IsValid() {
		conn = q.Client.String()
	}
	if name == "" {
		name = "-"
	}
	if kind == "" {
		kind = "-"
	}
	if q.Class != "" {
		kind = q.Class + " " + kind
	}
	if q.Took > 0 {
		took = "  " + time.Duration(q.Took*float64(time.Second)).Round(10*time.Microsecond).String()
	}
	t.client = max(t.client, len(conn), len("192.0.2.100"))
	t.name = max(t.name, min(len(name), maxNameColumn), len("a-longer-name.example.com."))
	_, err := fmt.Fprintf(t.out, "%s  %-*s  %-5s  %-*s  %-6s  %-8s  %5d%s\n",
		q.Time.Local().Format("15:04:05.000"), t.client, conn, q.Transport, t.name, name, kind, q.Rcode, q.Size, took)
	return err
}

// printTailSummary prints the most frequent names, clients and zones, and the number of queries.
func printTailSummary(out io.Writer, f tail.Filter, sum *tail.Summary) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, list := range []struct {
		title string
		top   []tail.TopEntry
	}{{"name", sum.Names}, {"client", sum.Clients}, {"zone", sum.Zones}} {
		if len(list.top) == 0 {
			continue
		}
		fmt.Fprintf(w, "QUERIES\t%%\t  %s\n", list.title)
		for _, one := range list.top {
			of := one.Of
			if of == "" {
				of = "(no zone of this cluster)"
			}
			fmt.Fprintf(w, "%d\t%.0f\t  %s\n", one.Queries, 100*float64(one.Queries)/float64(max(1, sum.Queries)), of)
		}
		fmt.Fprintln(w)
	}
	if err := w.Flush(); err != nil {
		return err
	}

	text := "; " + phrase.Count(sum.Queries, "query")
	if f.Sample > 1 {
		text += fmt.Sprintf(", sampled 1 in %d", f.Sample)
	}
	if !f.Top {
		text += fmt.Sprintf(", %d of them hidden", sum.NotShown)
		if sum.NotShown > 0 {
			text += fmt.Sprintf(" (limit: %d per second; use --sample for a sample, or --top to count all)", tail.MaxRate)
		}
	}
	if sum.Lost > 0 {
		text += fmt.Sprintf("; %d more missed because of the query rate", sum.Lost)
	}
	_, err := fmt.Fprintln(out, text)
	return err
}

func parseTail(c *cli.Context) (t tail.Filter, err error) {
	if err := cmdline.CheckArgs(c, 0, 0, "no arguments"); err != nil {
		return t, err
	}
	zone, err := zoneload.ZoneText(c.String("zone"))
	if err != nil {
		return t, cmdline.Errorf(c, "--zone: %w", err)
	}

	q := url.Values{"zone": {zone}}
	for _, flag := range []string{"type", "rcode", "from", "sample", "for"} {
		q.Set(flag, c.String(flag))
	}
	if t, err = tail.Parse(q); err != nil {
		return t, cmdline.Errorf(c, "--%w", err)
	}
	t.Top = c.Bool("top")
	return t, nil
}

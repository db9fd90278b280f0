// Package historycmd implements the commands for past changes: changes, undo and confirm.
package historycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func Changes() *cli.Command {
	return command.Read("changes", "list recent changes of all zones", "",
		command.Help("Newest first. Columns: time, index, zone, serials, number of the change for `eider undo`, "+
			"user, number of removed (-) and added (+) records,\n"+
			"number of RRsets in which only owners, leases or comments changed (~), and the first changed RRsets.\n"+
			"--all adds zone settings, DNSSEC operations, views, templates, members and, for administrators, access rules\n"+
			"and credentials, with the values before and after. These cannot be undone.\n"+
			"The changes of records come from the journals of the zones (`eider zone set ZONE journal=...`). Changes by people stay\n"+
			"listed for longer, but are then too old for undo. It does not need a quorum.",
			"eider changes",
			"eider changes --all --zone example.com",
			"eider changes --no-routine",
			"eider changes --since 24h --by alice",
			"eider changes --name www.example.com --since 7d",
			"eider changes --since 2026-12-20 --zone example.com --diff"),
		option.ReadFlags(option.StringFlag("since", "start `TIME`: an age (90m, 24h, 7d) or a date (2026-12-20, 2026-12-20T03:00:00Z)"),
			option.StringFlag("until", "end `TIME`, in the same format"),
			option.ZoneNameFlag("only changes of `ZONE`"),
			option.StringFlag("name", "only changes of records at `NAME`; with --all, also of the zone with that name"),
			option.StringFlag("type", "only changes of records of `TYPE`"),
			option.StringFlag("by", "only changes whose author or reason contains `TEXT`"),
			&cli.UintFlag{
				Name:  "limit",
				Value: option.DefaultHistoryLimit,
				Usage: "number `N` of changes to show; 0 for all, the default with --since",
			},
			option.BoolFlag("all", "include changes of settings, access and members"),
			option.BoolFlag("no-routine", "omit DNS UPDATEs (also those of nsupdate), ends of leases and automatic PTR records"),
			option.BoolFlag("diff", "show the removed and added records"), option.JSONFlag()),
		parseChangeFilter, listChanges)
}

func listChanges(ctx context.Context, c *cli.Context, node *client.Client, f history.Filter) error {
	var listed uint32
	err := output.Changes(c,
		func(each func(history.ChangeEntry) error) (uint64, history.ShortHistory, error) {
			return node.ChangesWithStarts(ctx, f, each)
		},
		func(w io.Writer, e history.ChangeEntry) error {
			listed++
			if e.Event == nil {
				return output.ZoneChange(c, w, e, true)
			}
			_, err := fmt.Fprintln(w, FormatEvent(&e))
			return err
		})
	switch {
	case err != nil:
	case f.All:
		if listed == f.Limit && listed > 0 && !c.IsSet("limit") {
			output.Notice(c, "these are only the newest entries; add --since 7d or --limit 0 for earlier ones")
		}
	case output.IsTerminal(c.App.Writer) && !c.Bool("json"):
		if hasEvents(ctx, node, f) {
			output.Notice(c, "settings, access or members also changed in this period; add --all to list these changes")
		}
	}
	return err
}

func parseChangeFilter(c *cli.Context) (f history.Filter, err error) {
	if err := cmdline.CheckArgs(c, 0, 0, "no arguments"); err != nil {
		return f, err
	}

	f = history.Filter{By: c.String("by"), Limit: uint32(min(c.Uint("limit"), 1<<31)), Diff: c.Bool("diff") || c.Bool("json")}
	f.All = c.Bool("all")
	f.NoRoutine = c.Bool("no-routine")
	if f.Zone, err = cmdline.NameFlag(c, "zone"); err != nil {
		return f, err
	}
	if f.Name, err = cmdline.NameFlag(c, "name"); err != nil {
		return f, err
	}
	if target, err := zonefile.ParseTarget(c.String("name")); err == nil && target.Type == record.TypeView {
		f.Name = target.Name // the records of NAME@VIEW are stored at NAME
	}
	if text := c.String("type"); text != "" {
		if f.Type, err = cmdline.ParseType(c, text); err != nil {
			return f, err
		}
	}

	if f.Since, err = TimeFlag(c, "since"); err != nil {
		return f, err
	}
	if f.Until, err = TimeFlag(c, "until"); err != nil {
		return f, err
	}

	if !f.Since.IsZero() && !c.IsSet("limit") {
		f.Limit = 0
	}
	return f, nil
}

// FormatEvent returns the line of `eider changes --all` for an entry with an event.
func FormatEvent(e *history.ChangeEntry) string {
	line := fmt.Sprintf("%s index=%d", e.Time.Format(time.RFC3339), e.Index)
	if e.Zone != "" {
		line += " zone=" + e.Zone
	}
	line += fmt.Sprintf(" by=%q %s %s", output.OrDash(e.By), strings.TrimSpace(e.Event.Kind+" "+e.Event.Name), e.Event.Action)
	if e.Event.Before != "" {
		line += fmt.Sprintf(" before=%q", e.Event.Before)
	}
	if e.Event.After != "" {
		line += fmt.Sprintf(" after=%q", e.Event.After)
	}
	return line
}

// errEventFound ends the search of hasEvents.
var errEventFound = errors.New("found an event")

// hasEvents reports whether --all would add entries that match a filter.
func hasEvents(ctx context.Context, node *client.Client, f history.Filter) bool {
	// With the same limit, the list covers at most the same period.
	f.All = true
	f.Diff = false

	_, err := node.Changes(ctx, f, func(e history.ChangeEntry) error {
		if e.Event != nil {
			return errEventFound
		}
		return nil
	})
	return errors.Is(err, errEventFound)
}

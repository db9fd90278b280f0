package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func parseTTLChange(c *cli.Context, args arguments) (change recordChange, err error) {
	if c.Bool("all") {
		if args.zone == "" {
			return change, cmdline.Errorf(c, "--all requires --zone")
		}
		change.Name = args.zone
		err = cmdline.CheckCount(c, args.words, 1, 1, "TTL")
	} else {
		change.ArgRecords, err = parseRRsetOfTTL(c, args)
	}
	if err != nil {
		return change, err
	}

	if change.TTL, err = zonefile.ParseTTL(args.words[len(args.words)-1]); err != nil {
		return change, cmdline.Errorf(c, "%w", err)
	}
	return change, nil
}

func parseRRsetOfTTL(c *cli.Context, args arguments) (set zonefile.ArgRecords, err error) {
	if len(args.words) < 3 {
		return set, cmdline.Errorf(c, "NAME, TYPE or TTL is missing; for a whole zone, run `eider record ttl --zone ZONE --all TTL`")
	}
	if err := cmdline.CheckCount(c, args.words, 3, 3, "NAME TYPE TTL"); err != nil {
		return set, err
	}
	if _, err := cmdline.ParseType(c, args.words[1]); err != nil {
		return set, err
	}

	args.words = args.words[:2]
	set, err = args.records(c, zonefile.ToSelect)
	isOneRRset := set.HasType && !set.HasTTL && len(set.Data) == 0
	if err == nil && !isOneRRset {
		return set, cmdline.Errorf(c, "expected the name and the type of one RRset, got %q", strings.Join(args.words, " "))
	}
	return set, err
}

func ttlLine(set *zonefile.ArgRecords, ttl uint32) string {
	return fmt.Sprintf("TTL: %s %s %d", set.NameWord(), zonefile.TypeString(set.Type), ttl)
}

func changeTTL(ctx context.Context, c *cli.Context, node *client.Client, change recordChange) error {
	if c.Bool("all") {
		return changeAllTTLs(ctx, c, node, change.Name, change.TTL)
	}
	change.lines = []string{ttlLine(&change.ArgRecords, change.TTL)}
	return submitChange(ctx, c, node, change)
}

const largeZoneAdvice = "if a zone has too many records for one change, change its TTLs with `eider zone edit ZONE`"

// changeAllTTLs sets the TTLs of a zone in one change.
func changeAllTTLs(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, ttl uint32) error {
	plan := ttlPlan{ttl: ttl, isListed: map[string]bool{}}
	current := node.WithLevel(client.Level{Consistency: client.Linearizable})
	if _, err := current.Records(ctx, client.Filter{Zone: apex}, plan.add); err != nil {
		return err
	}
	if len(plan.pools) > 0 {
		output.Notice(c, "skipped, since a failover depends on their TTLs: the pools of %s", output.ListSome(plan.pools))
	}
	if len(plan.lines) == 0 {
		return output.Unchanged(c, "all records have this TTL, except generated records and pools")
	}

	reply, err := submitLines(ctx, c, node, plan.lines, nil)
	if err != nil {
		return err
	}

	// The lines are valid, so an error is probably about the size of their change.
	answer := output.ParseAnswer(reply)
	if answer.Status == "ERROR" {
		reply += "; " + largeZoneAdvice
	}
	if err := printAnswer(c, reply); err != nil {
		return err
	}
	return command.WaitForSecondaries(c, node, answer.Zones...)
}

// ttlPlan collects the input lines that give all RRsets of a zone one TTL.
type ttlPlan struct {
	ttl      uint32
	lines    []string
	isListed map[string]bool // by line
	pools    []string        // names of the skipped pools
}

func (p *ttlPlan) add(r history.Record) error {
	switch {
	case r.Generated, r.TTL == p.ttl, r.Type == record.NothingText:
		return nil
	case r.Type == zonefile.TypeString(record.TypeRRSIG):
		return errors.New("another server signs this zone; change the TTLs there")
	case r.Type == zonefile.TypeString(record.TypePool):
		p.pools = append(p.pools, r.Name)
		return nil
	}

	set, err := zonefile.ParseArgs([]string{r.Name, r.Type}, "", zonefile.ToSelect)
	if err != nil {
		return fmt.Errorf("%s %s: %w", r.Name, r.Type, err)
	}

	if line := ttlLine(&set, p.ttl); !p.isListed[line] {
		p.isListed[line] = true
		p.lines = append(p.lines, line)
	}
	if len(p.lines) > console.MaxTransaction {
		return fmt.Errorf("more than %d RRsets would change, so nothing was changed; %s", console.MaxTransaction, largeZoneAdvice)
	}
	return nil
}

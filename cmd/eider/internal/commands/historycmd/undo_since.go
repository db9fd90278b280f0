package historycmd

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// periodResult is the output of `eider undo --since --json`.
type periodResult struct {
	client.UndoReport
	Changes []history.ChangeEntry `json:"changes"`
	LeftOut history.LeftOut       `json:"left_out"`
}

// isIncomplete reports whether the period may have effects that no repetition can undo.
func (r *periodResult) isIncomplete() bool {
	return len(r.ShortHistory) > 0 || r.LeftOut.PartlyUndone > 0 || len(r.Differences) > 0
}

func parsePeriod(c *cli.Context) (history.Filter, error) {
	switch {
	case c.NArg() > 0:
		return history.Filter{}, cmdline.Errorf(c, "give either a CHANGE or --since")
	case c.IsSet("confirm"):
		return history.Filter{}, cmdline.Errorf(c, "--confirm is only possible for a single CHANGE")
	}

	f, err := parseChangeFilter(c)
	switch {
	case err != nil:
		return f, err
	case f.Since.After(time.Now()):
		return f, cmdline.Errorf(c, "--since: %s is in the future", f.Since.Format(time.RFC3339))
	case !f.Until.IsZero() && !f.Until.After(f.Since):
		return f, cmdline.Errorf(c, "--until must be later than --since; for example --since 2h --until 1h")
	}
	return f, command.CheckCanConfirm(c)
}

// undoPeriod lists the changes of a period, and undoes them once the user agrees.
func undoPeriod(c *cli.Context) error {
	f, err := parsePeriod(c)
	if err != nil {
		return err
	}
	node, err := dial.Node(c)
	if err != nil {
		return err
	}
	defer node.Close()

	list, err := listPeriod(c, node, f)
	if err != nil {
		return err
	}

	result := periodResult{Changes: list.Changes, LeftOut: list.LeftOut}
	if len(list.Changes) == 0 {
		result.UndoReport = client.UndoReport{Status: record.Unchanged.String(), Index: list.Index, ShortHistory: list.ShortHistory}
		result.Differences = list.Differences
		return finishEmptyPeriod(c, &result)
	}

	request, question := describeUndo(list.Changes)
	if err := command.ConfirmListed(c, question); err != nil {
		return err
	}
	request.FromChange = list.FromChange
	if f.Zone != "" {
		request.Zone = f.Zone.String()
	}

	// All changes go in one request, since the node secures their history only for its duration.
	params := url.Values{}
	option.OfChange(c).SetParams(params)
	err = command.RepeatDuringElection(c.Context, func() (err error) {
		result.UndoReport, err = client.RouteUndoChanges.Call(c.Context, node, params, request)
		return err
	})
	if err != nil {
		return fmt.Errorf("%w; some changes may be undone: to undo the others, repeat the command with --since %s",
			err, f.Since.UTC().Format(time.RFC3339Nano))
	}

	droppedSinceList := slices.DeleteFunc(result.ShortHistory, func(zone string) bool { return slices.Contains(list.ShortHistory, zone) })
	warnShortHistory(c, droppedSinceList)
	result.ShortHistory = slices.Concat(list.ShortHistory, droppedSinceList)
	return finishPeriod(c, node, &result)
}

// listPeriod returns the changes to undo. It prints them, and what the list lacks.
func listPeriod(c *cli.Context, node *client.Client, f history.Filter) (list client.UndoableChanges, err error) {
	err = command.RepeatDuringElection(c.Context, func() (err error) {
		ctx, cancel := context.WithTimeout(c.Context, max(c.Duration("timeout"), listTimeout))
		defer cancel()
		list, err = node.UndoableChanges(ctx, f)
		return err
	})
	if err != nil {
		return list, err
	}

	if !c.Bool("json") {
		for _, e := range list.Changes {
			output.Line(c, "%s", output.FormatZoneChange(e, true))
		}
	}

	if text := describeLeftOut(list.LeftOut); text != "" {
		output.Notice(c, "left out: %s", text)
	}
	if len(list.OtherAuthors) > 0 {
		quoted := make([]string, len(list.OtherAuthors))
		for i, author := range list.OtherAuthors {
			quoted[i] = strconv.Quote(author)
		}
		output.Notice(c, "--by matches the whole author; other authors in this period: %s", output.ListSome(quoted))
	}

	ctx, cancel := dial.HintContext(c)
	defer cancel()
	if hasEvents(ctx, node, f) {
		output.Notice(c, "settings, access or members also changed in this period, and are not undone; `eider changes --all` lists them")
	}

	warnShortHistory(c, list.ShortHistory)
	return list, nil
}

func warnShortHistory(c *cli.Context, zones []string) {
	if len(zones) == 0 {
		return
	}
	output.Warning(c, "the history does not reach back far enough in %s (%s): earlier changes of the period may be missing, "+
		"and cannot be undone; if you need them, restore a backup", phrase.Count(len(zones), "zone"), output.ListSome(zones))
}

// listTimeout is the minimum time limit for the list. It covers the time that a node waits for a leader.
const listTimeout = 30 * time.Second

func describeLeftOut(left history.LeftOut) string {
	var parts []string
	if left.Automatic > 0 {
		parts = append(parts, phrase.Count(left.Automatic, "automatic change"))
	}
	if left.Undone > 0 {
		parts = append(parts, phrase.Count(left.Undone, "undone change"))
	}
	if left.PartlyUndone > 0 {
		parts = append(parts, phrase.Count(left.PartlyUndone, "partly undone change"))
	}
	if left.Canceled > 0 {
		parts = append(parts, phrase.Count(left.Canceled, "change")+" canceled by others")
	}
	if left.Undos > 0 {
		parts = append(parts, phrase.Count(left.Undos, "undo"))
	}
	return strings.Join(parts, ", ")
}

// describeUndo returns the request for the listed changes, and the question for the user.
func describeUndo(entries []history.ChangeEntry) (request client.UndoRequest, question string) {
	zones := map[string]bool{}
	isCreated := map[string]bool{} // by the oldest change of each zone
	for i := range entries {
		e := &entries[i]
		if i == 0 || e.Change != entries[i-1].Change {
			request.Changes = append(request.Changes, e.Change)
		}
		zones[e.Zone] = true
		isCreated[e.Zone] = e.Again || (e.Start && e.From == 0)
	}

	var deleted []string
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		if isCreated[zone] {
			deleted = append(deleted, zone)
		}
	}

	question = fmt.Sprintf("Undo %s in %s", phrase.Count(len(request.Changes), "change"), phrase.Count(len(zones), "zone"))
	if len(deleted) > 0 {
		question += fmt.Sprintf(", and delete %s (%s)", phrase.Count(len(deleted), "zone"), strings.Join(deleted, ", "))
	}
	return request, question + "?"
}

// finishEmptyPeriod is finishPeriod if there is no change to undo.
func finishEmptyPeriod(c *cli.Context, result *periodResult) error {
	note := output.FormatNote("no change to undo in this period")
	if err := output.Outcome(c, result, "UNCHANGED index=%d%s", result.Index, note); err != nil {
		return err
	}

	printDifferences(c, result)
	if result.isIncomplete() {
		return exit.StatusError(exit.PartlyUndone)
	}
	return nil
}

// finishPeriod prints the outcome, and returns the exit status.
func finishPeriod(c *cli.Context, node *client.Client, result *periodResult) error {
	remaining := 0
	for _, r := range result.Remaining {
		remaining += len(r.Changes)
	}

	if c.Bool("json") {
		if err := output.JSON(c, result); err != nil {
			return err
		}
	} else {
		output.ResultLine(c, "%s index=%d undone=%d unchanged=%d remaining=%d",
			result.Status, result.Index, result.Undone, result.Unchanged, remaining)
		printRemaining(c, result)
	}
	printDifferences(c, result)

	if err := command.WaitForSecondaries(c, node, result.Zones...); err != nil {
		return err
	}

	switch {
	case remaining > 0 && result.Status != record.OK.String():
		return exit.QuietError{}
	case remaining > 0 || result.isIncomplete():
		return exit.StatusError(exit.PartlyUndone)
	}
	return nil
}

func printRemaining(c *cli.Context, result *periodResult) {
	if output.DryRunOf(c) == nil { // a dry run ends with its own warnings
		for _, w := range result.Warnings {
			output.Warning(c, "%s", w.Text)
		}
	}
	if result.EndedLeases > 0 {
		output.Notice(c, "records that were not restored, since their lease has ended: %d", result.EndedLeases)
	}

	for _, r := range result.Remaining {
		numbers := make([]string, len(r.Changes))
		for i, number := range r.Changes {
			numbers[i] = strconv.FormatUint(number, 10)
		}

		outcome := "not undone"
		if r.Partly {
			outcome = "partly undone"
		}
		output.Notice(c, "%s: %s %s: %s", outcome, phrase.Plural(len(numbers), "change"), output.ListSome(numbers), r.Reason)
	}
}

// printDifferences names what is not as it was at the start of the period.
func printDifferences(c *cli.Context, result *periodResult) {
	if len(result.Differences) == 0 || c.Bool("json") {
		return
	}

	for _, subject := range result.Differences {
		output.Notice(c, "not as at the start of the period: %s", subject)
	}
	if result.LeftOut.Undos > 0 {
		output.Notice(c, "--since reverses no undo; `eider changes` lists these, and `eider undo CHANGE` reverses one")
	}
}

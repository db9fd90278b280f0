package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// zoneSummary collects what a command for many zones prints at its end.
type zoneSummary struct {
	failed                   []string
	skipped, warnings, hints messageGroups
}

// ReportZones calls report for each item, and ends with the summary of ForEachZone. report returns the
// zone of the item, and its failure or a Skipped.
func ReportZones[T any](c *cli.Context, items []T, report func(*T) (zone string, err error)) error {
	var summary zoneSummary
	defer summary.print(c)

	for i := range items {
		zone, err := report(&items[i])
		summary.add(c, zone, err)
	}
	return summary.failure(len(items))
}

// add records the result of a zone. A failure is printed at once.
func (s *zoneSummary) add(c *cli.Context, zone string, err error) {
	if err == nil {
		return
	}
	if reason, ok := errors.AsType[Skipped](err); ok {
		s.skipped.add(zone, string(reason))
		return
	}

	s.failed = append(s.failed, zone)
	if _, ok := errors.AsType[exit.QuietError](err); ok { // the JSON output has the reason
		err = errors.New("refused")
	}
	output.Notice(c, "zone %s: %v", zone, err)
}

func (s *zoneSummary) addWarnings(zone string, collected *operator.Warnings) {
	warnings, hints := collected.Texts()
	for _, text := range warnings {
		s.warnings.add(zone, text)
	}
	for _, text := range hints {
		s.hints.add(zone, text)
	}
}

// print prints each warning once, and names all skipped zones.
func (s *zoneSummary) print(c *cli.Context) {
	for _, group := range s.warnings.list {
		output.Warning(c, "%s", group.describe())
	}
	for _, group := range s.hints.list {
		output.Notice(c, "%s", group.describe())
	}
	for _, group := range s.skipped.list {
		output.Notice(c, "skipped %s (%s): %s", phrase.Count(len(group.zones), "zone"), group.text, strings.Join(group.zones, " "))
	}
}

// failure returns the error of a command that has treated all its zones, or nil.
func (s *zoneSummary) failure(total int) error {
	if len(s.failed) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %s failed: %s", len(s.failed), phrase.Count(total, "zone"), output.ListSome(s.failed))
}

// stopped returns the error of a command that ends before the zone at the position next.
func (s *zoneSummary) stopped(zones []record.Name, next int) error {
	rest := fmt.Errorf("%s not attempted, starting with %v", phrase.Count(len(zones)-next, "further zone"), zones[next])
	if err := s.failure(len(zones)); err != nil {
		return fmt.Errorf("%w; %w", err, rest)
	}
	return rest
}

// messageGroups combines the messages that differ only in the name of their zone.
type messageGroups struct {
	list      []*messageGroup // in the order of their first zones
	byPattern map[string]*messageGroup
}

type messageGroup struct {
	text  string // for the first zone
	zones []string
}

func (g *messageGroups) add(zone, text string) {
	pattern := text
	if zone != "." {
		pattern = strings.ReplaceAll(text, strings.TrimSuffix(zone, "."), "\x00")
	}

	// A message without the name is equal for all zones, even if a short name is part of one of its words.
	group := g.byPattern[text]
	if group == nil {
		group = g.byPattern[pattern]
	}
	if group == nil {
		group = &messageGroup{text: text}
		g.list = append(g.list, group)
		if g.byPattern == nil {
			g.byPattern = map[string]*messageGroup{}
		}
		g.byPattern[text] = group
		g.byPattern[pattern] = group
	}

	// A repeated request has the same warnings.
	if len(group.zones) == 0 || group.zones[len(group.zones)-1] != zone {
		group.zones = append(group.zones, zone)
	}
}

// describe returns the message with its zones.
func (g *messageGroup) describe() string {
	if len(g.zones) == 1 {
		return fmt.Sprintf("zone %s: %s", g.zones[0], g.text)
	}
	return fmt.Sprintf("zone %s: %s (likewise for %s)", g.zones[0], g.text, output.ListSome(g.zones[1:]))
}

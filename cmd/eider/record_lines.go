package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
)

// inTransaction returns the lines enclosed in BEGIN, with the options of the change, and COMMIT.
func inTransaction(marks operator.ChangeOptions, lines []string) []string {
	begin := strings.TrimSpace("BEGIN " + marks.Words())
	return append(append([]string{begin}, lines...), "COMMIT")
}

const oldNodeError = "the connected node runs an older release that does not support this; connect to an upgraded node. Nothing was changed"

// printAnswer prints the answer to a line, and returns an error if the change failed.
func printAnswer(c *cli.Context, reply string) error {
	a := parseAnswer(reply)
	switch {
	case a.Status == "NOT-FOUND" && a.Reason == "":
		a.Reason = "no such record; `eider record list NAME` lists the existing ones"
	case strings.HasPrefix(a.Reason, `"SET" is no verb`), strings.HasPrefix(a.Reason, `"TTL" is no verb`),
		strings.HasPrefix(a.Reason, "BEGIN takes nothing"):
		a.Reason = oldNodeError
	}
	return printResult(c, a, reply)
}

// sendLines sends the lines of one change and returns the answer to each.
func sendLines(ctx context.Context, node *client.Client, lines []string) ([]string, error) {
	replies, err := node.SubmitLines(ctx, lines)
	for i := range replies {
		replies[i] = trimLineNumber(replies[i])
	}
	return replies, err
}

// submitLines submits lines as one change and prints the result: the first line that failed, else
// the answer to the last one. With --wait it then waits for the secondaries.
func submitLines(ctx context.Context, c *cli.Context, node *client.Client, lines []string) error {
	problem, err := checkShortNames(ctx, node, lines)
	switch {
	case err != nil:
		return err
	case problem != "":
		return printAnswer(c, problem)
	}
	if options := changeOptions(c); len(lines) > 1 || options != (operator.ChangeOptions{}) {
		lines = inTransaction(options, lines)
	}
	replies, err := sendLines(ctx, node, lines)
	if err != nil {
		return err
	}
	reply := withNotesOfLines(replies)
	if i := slices.IndexFunc(replies, func(r string) bool { return isFailure(parseAnswer(r).Status) }); i >= 0 {
		reply = replies[i]
	}
	if err := printAnswer(c, reply); err != nil {
		return err
	}
	return waitForSecondaries(c, node, parseAnswer(reply).Zones...)
}

// withNotesOfLines returns the last answer with the notes of all: in a transaction, each line has its own.
func withNotesOfLines(replies []string) string {
	last := replies[len(replies)-1]
	if !parseAnswer(last).succeeded() {
		return last
	}
	var notes []string
	for _, reply := range replies {
		if note := parseAnswer(reply).Reason; note != "" && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	result, _, _ := strings.Cut(last, " note=")
	return result + formatNote(strings.Join(notes, "; "))
}

// printResult prints the result of a change, without --json as text. It returns an error if the
// change failed.
func printResult(c *cli.Context, a lineAnswer, text string) error {
	if c.Bool("json") {
		if err := writeJSON(c, a); err != nil {
			return err
		}
	} else if a.succeeded() {
		printResultLine(c, "%s", text)
	}
	switch {
	case a.succeeded():
		return nil
	case c.Bool("json"):
		return quietError{}
	case a.Reason == "":
		return errors.New(text)
	}
	return fmt.Errorf("%s: %s", strings.ToLower(a.Status), a.Reason)
}

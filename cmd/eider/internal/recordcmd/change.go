package recordcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func addRecords(c *cli.Context) error {
	if c.IsSet("file") {
		return addRecordsFromFile(c)
	}
	lines, err := parseAddition(c)
	if err != nil {
		return err
	}
	return connect.WithNode(c, func(ctx context.Context, node *client.Client) error { return submitLines(ctx, c, node, lines) })
}

func parseAddition(c *cli.Context) ([]string, error) {
	for _, flag := range []string{"zone", "split"} {
		if c.IsSet(flag) {
			return nil, cmdline.Errorf(c, "--%s requires --file", flag)
		}
	}
	if err := cmdline.CheckArgs(c, minRecordArgs(c), -1, "NAME, TYPE or RDATA"); err != nil {
		return nil, err
	}

	words := zonefile.QuoteArgs(c.Args().Slice())
	if ttl := c.String("ttl"); ttl != "" {
		words = slices.Insert(words, 1, ttl)
	}

	var lines []string
	for _, text := range splitAddresses(words) {
		if _, err := zonefile.ParseRR(text, zonefile.LineOptions{DefaultTTL: zoneconfig.DefaultTTL}); err != nil {
			return nil, cmdline.Errorf(c, "%w", err)
		}
		lines = append(lines, "ADD: "+text)
	}
	return lines, nil
}

// minRecordArgs returns the number of arguments that a record needs. NOTHING, which hides a name from a
// view, has no data.
func minRecordArgs(c *cli.Context) int {
	if strings.EqualFold(c.Args().Get(1), record.NothingText) {
		return 2
	}
	return 3
}

// splitAddresses returns a record for each address in words. For other types than A and AAAA, all
// words are one record.
func splitAddresses(words []string) []string {
	at, t := findType(words)
	if !t.Address() || len(words) <= at+2 {
		return []string{strings.Join(words, " ")}
	}

	// An address may also be written in several words, such as in the generic form of RFC 3597.
	together := strings.Join(words, " ")
	if _, err := zonefile.ParseRR(together, zonefile.LineOptions{}); err == nil {
		return []string{together}
	}

	var records []string
	for _, address := range words[at+1:] {
		records = append(records, strings.Join(words[:at+1], " ")+" "+address)
	}
	return records
}

// findType returns the first type after the name, and its position, which is 0 if there is none.
func findType(words []string) (at int, t record.Type) {
	for i := 1; i < len(words); i++ {
		if t, ok := zonefile.ParseType(words[i]); ok {
			return i, t
		}
	}
	return 0, 0
}

func parseRemoval(c *cli.Context) ([]string, error) {
	if err := cmdline.CheckArgs(c, 1, -1, "NAME"); err != nil {
		return nil, err
	}
	switch whole := c.Bool("name"); {
	case whole && c.NArg() > 1:
		return nil, cmdline.Errorf(c, "--name takes only a NAME")
	case !whole && c.NArg() == 1:
		return nil, cmdline.Errorf(c, "TYPE is missing; to remove all records of %s, use --name", c.Args().First())
	}
	if i := slices.Index(c.Args().Slice(), ""); i >= 0 { // probably an unset shell variable: without the argument, more would be removed
		return nil, cmdline.Errorf(c, `argument %d is empty; write an empty string as '""'`, i+1)
	}
	text := strings.Join(zonefile.QuoteArgs(c.Args().Slice()), " ")
	if _, err := zonefile.ParseTarget(text); err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}
	return []string{"REMOVE: " + text}, nil
}

func parseRecordSet(c *cli.Context) ([]string, error) {
	words := slices.Clone(c.Args().Slice())
	if err := cmdline.CheckArgs(c, minRecordArgs(c), -1, "NAME, TYPE or DATA"); err != nil {
		return nil, err
	}
	if ttl := c.String("ttl"); ttl != "" {
		words = slices.Insert(words, 1, ttl)
	}
	records, err := parseRecords(words)
	if err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}
	lines := []string{"SET: " + records[0]}
	for _, r := range records[1:] {
		lines = append(lines, "ADD: "+r)
	}
	return lines, nil
}

// parseRecords returns the records that arguments describe: NAME [TTL] [CLASS] TYPE, followed by
// the fields of one record, or by one argument for each record. If both are possible it returns an
// error, because a TXT record with two strings differs from two TXT records.
func parseRecords(words []string) ([]string, error) {
	typeAt, t := findType(words)
	hasType := typeAt > 0

	if !hasType && strings.EqualFold(words[len(words)-1], record.NothingText) {
		line := strings.Join(words, " ")
		_, err := zonefile.ParseRR(line, zonefile.LineOptions{})
		return []string{line}, err
	}
	if !hasType || typeAt == len(words)-1 {
		_, err := zonefile.ParseRR(strings.Join(words, " "), zonefile.LineOptions{})
		if err == nil {
			err = fmt.Errorf("TYPE is missing")
		}
		return nil, err
	}

	quoted := zonefile.QuoteArgs(words)
	head := strings.Join(quoted[:typeAt+1], " ")
	data := quoted[typeAt+1:]
	together := head + " " + strings.Join(data, " ")
	_, errTogether := zonefile.ParseRR(together, zonefile.LineOptions{})
	if len(data) == 1 || t.IsAddressSource() { // a name has only one such record
		return []string{together}, errTogether
	}

	each := make([]string, len(data))
	areWholeRecords := true
	for i, argument := range data {
		each[i] = head + " " + argument
		if _, err := zonefile.ParseRR(each[i], zonefile.LineOptions{}); err != nil {
			if t.Address() && errTogether != nil { // this argument is wrong, not the list
				return nil, err
			}
			return []string{together}, errTogether
		}

		// As it was typed, an argument shows by its quotes or spaces that it is a whole record.
		typed := words[typeAt+1+i]
		hasSeveralFields := strings.ContainsAny(typed, " \t") && argument == typed
		areWholeRecords = areWholeRecords && (strings.HasPrefix(strings.TrimLeft(typed, "( "), `"`) || hasSeveralFields)
	}

	if errTogether == nil && !areWholeRecords {
		return nil, fmt.Errorf(`%d arguments could be one %s record or %d; `+
			`for one record use one argument, such as '"a" "b"', for several quote each, such as '"a"' '"b"'`,
			len(data), strings.ToUpper(words[typeAt]), len(data))
	}
	return each, nil
}

func parseTTLChange(c *cli.Context) ([]string, error) {
	if err := cmdline.CheckArgs(c, 3, 3, "NAME TYPE TTL"); err != nil {
		return nil, err
	}
	if _, err := cmdline.ParseType(c, c.Args().Get(1)); err != nil {
		return nil, err
	}
	words := append(zonefile.QuoteArgs([]string{c.Args().First()}), c.Args().Tail()...)
	if rr, err := zonefile.ParseRR(words[0]+" "+c.Args().Get(2)+" TXT x", zonefile.LineOptions{}); err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	} else if !rr.HasTTL {
		return nil, cmdline.Errorf(c, "invalid TTL %q; for example 300 or 1h", c.Args().Get(2))
	}
	return []string{"TTL: " + strings.Join(words, " ")}, nil
}

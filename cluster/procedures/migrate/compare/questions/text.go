package questions

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

// maxLine is the maximum length of a line; a name has at most 1,004 characters.
const maxLine = 1 << 16

// readText reads one question per line, in any of these formats: NAME TYPE (dnsperf), the output of
// `eider tail` with or without --json, or a query log of BIND. Other lines are skipped in a log,
// but are an error in a list of queries.
func readText(r io.Reader, skipped *Skipped, put Put) error {
	lines := bufio.NewScanner(usertext.NewReader(r))
	lines.Buffer(nil, maxLine)

	// The format is unknown until the first query. Only then does it turn out whether the invalid
	// lines before it are errors in a list, or other messages in a log.
	isFormatKnown := false
	isLog := false
	var firstErr error // of the lines before the first query
	invalidLines := 0  // before the first query

	for n := 1; lines.Scan(); n++ {
		if strings.HasSuffix(lines.Text(), "\x00") {
			return fmt.Errorf("line %d: %w", n, lines.Err())
		}

		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == ';' || line[0] == '#' {
			continue
		}

		q, reason, err := parseLine(line)
		if !isLog && strings.Contains(line, " query: ") {
			isFormatKnown = true
			isLog = true
			for ; invalidLines > 0; invalidLines-- {
				skipped.add(skipNoQuestion)
			}
		}

		if err != nil {
			err = fmt.Errorf("line %d: %w", n, err)
			switch {
			case isLog:
				skipped.add(skipNoQuestion)
			case isFormatKnown:
				return err
			default:
				firstErr = cmp.Or(firstErr, err)
				invalidLines++
			}
			continue
		}

		if invalidLines > 0 { // the file is a list of queries
			return firstErr
		}
		isFormatKnown = true

		if reason != "" {
			skipped.add(reason)
			continue
		}
		if err := put(q); err != nil {
			return err
		}
	}

	if invalidLines > 0 {
		return firstErr
	}
	return lines.Err()
}

// parseLine returns the question in a line; reason is set if the line must be skipped.
func parseLine(line string) (q compare.Question, reason string, err error) {
	fields := strings.Fields(line)
	switch {
	case line[0] == '{':
		return parseJSON(line)
	case strings.Contains(line, " query: "):
		return parseQueryLog(line)
	case len(fields) >= 7 && isTimeOfDay(fields[0]):
		// The format of eider tail.
		if len(fields) > 7 && isClass(fields[4]) {
			return q, skipOtherClass, nil
		}
		return newQuestion(fields[3], fields[4])
	case line[0] == '$' || (len(fields) > 6 && strings.Contains(strings.ToUpper(line), " SOA ")):
		return q, "", errors.New("this is a zone file; use --zone-file FILE to compare its content")
	case len(fields) != 2:
		return q, "", fmt.Errorf("invalid question %q; expected a name and a type, for example: www.example.org A", line)
	}
	return newQuestion(fields[0], fields[1])
}

// isTimeOfDay reports whether s looks like the first field in the output of `eider tail`.
func isTimeOfDay(s string) bool {
	return len(s) == len("15:04:05.000") && s[2] == ':' && s[8] == '.'
}

func isClass(s string) bool {
	switch s {
	case "CH", "HS", "ANY":
		return true
	}
	return strings.HasPrefix(s, "CLASS")
}

// newQuestion returns the question for a name and a type.
func newQuestion(name, kind string) (q compare.Question, reason string, err error) {
	switch strings.ToUpper(kind) {
	case "UPDATE", "NOTIFY", "-":
		return q, skipNotQuery, nil
	case "AXFR", "IXFR":
		return q, skipTransfer, nil
	}
	t, ok := zonefile.ParseType(kind)
	if !ok {
		return q, "", fmt.Errorf("unknown type %q; for example A, MX or TYPE65280", kind)
	}
	owner, err := zonefile.ParseName(name)
	if err != nil {
		return q, "", err
	}
	return compare.DNSSECQuestion(owner, uint16(t)), "", nil
}

// parseJSON parses a line of `eider tail --json`.
func parseJSON(line string) (q compare.Question, reason string, err error) {
	var entry struct {
		Name, Class, Type string
		Summary           json.RawMessage
	}
	if err := json.Unmarshal([]byte(line), &entry); err != nil {
		return q, "", fmt.Errorf("expected a line of `eider tail --json`: %w", err)
	}
	switch {
	case entry.Summary != nil || entry.Name == "":
		return q, skipNoQuestion, nil
	case entry.Class != "" && entry.Class != "IN":
		return q, skipOtherClass, nil
	}
	return newQuestion(entry.Name, entry.Type)
}

// parseQueryLog parses a line of BIND's query log: "... query: NAME CLASS TYPE FLAGS (ADDR)". The
// flags are + for RD, E for EDNS, D for DO and C for CD.
func parseQueryLog(line string) (q compare.Question, reason string, err error) {
	_, rest, _ := strings.Cut(line, " query: ")
	fields := strings.Fields(rest)
	if len(fields) < 4 {
		return q, skipNoQuestion, nil
	}
	if fields[1] != "IN" {
		return q, skipOtherClass, nil
	}
	q, reason, err = newQuestion(fields[0], fields[2])
	flags := fields[3]
	q.EDNS = strings.Contains(flags, "E")
	q.DO = strings.Contains(flags, "D")
	if strings.HasPrefix(flags, "+") {
		q.Flags |= reply.RD
	}
	if strings.Contains(flags, "C") {
		q.Flags |= reply.CD
	}
	return q, reason, err
}

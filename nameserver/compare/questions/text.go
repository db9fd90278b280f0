package questions

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/eider-dns/eider/nameserver/compare"
	"github.com/eider-dns/eider/nameserver/compare/reply"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/text"
)

// maxLine is the maximum length of a line; a name has at most 1,004 characters.
const maxLine = 1 << 16

// readText reads one question per line, in any of these formats: NAME TYPE (dnsperf), the output of
// `eider tail` with or without --json, or a query log of BIND. Other lines are skipped in a log,
// but are an error in a list of queries.
func readText(r io.Reader, skipped *Skipped, put Put) error {
	lines := bufio.NewScanner(text.NewReader(r))
	lines.Buffer(nil, maxLine)
	known, isLog := false, false // whether the format is known, from the first query, and is a log
	var first error              // the error of the first line before that query
	others := 0                  // the number of lines before that query
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == ';' || line[0] == '#' {
			continue
		}
		q, reason, err := parseLine(line)
		if logged := strings.Contains(line, " query: "); logged && !isLog {
			known = true
			isLog = true
			for ; others > 0; others-- {
				skipped.add(skipNoQuestion)
			}
		}
		if err != nil {
			err = fmt.Errorf("line %d: %w", n, err)
			switch {
			case isLog:
				skipped.add(skipNoQuestion)
			case known:
				return err
			default:
				first = cmp.Or(first, err)
				others++
			}
			continue
		}
		if others > 0 { // the file is a list of queries
			return first
		}
		known = true
		if reason != "" {
			skipped.add(reason)
			continue
		}
		if err := put(q); err != nil {
			return err
		}
	}
	if others > 0 {
		return first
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
	case len(fields) >= 7 && len(fields[0]) == len("15:04:05.000") && fields[0][2] == ':' && fields[0][8] == '.':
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

func isClass(s string) bool {
	return s == "CH" || s == "HS" || s == "ANY" || strings.HasPrefix(s, "CLASS")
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

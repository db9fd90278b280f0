package main

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"
)

const (
	helpWidth    = 100 // maximum number of columns
	optionIndent = 28  // columns before the description of an option
)

// The wrapping of package cli would misalign tables and break the examples.
func init() {
	cli.HelpPrinter = func(w io.Writer, template string, data any) {
		var text strings.Builder
		cli.HelpPrinterCustom(&text, template, data, nil)
		fmt.Fprint(w, wrapHelp(text.String()))
	}
}

var (
	proseLine   = regexp.MustCompile(`^ {3}\S+( \S+)*$`)
	exampleLine = regexp.MustCompile(`^( {6})((?:\S+ )*eider(?: \S+)*)(?: {2,}(?:# (.*)|\((.*)\)))?$`) // indentation, command, comment
	optionLine  = regexp.MustCompile(`^( {3}--\S+(?: \S+)*?)( \[ -.* \])? {2,}(.*)$`)                  // names, repetition, description
	lastColumn  = regexp.MustCompile(`^(.* {2}|)(.*)$`)
	shellWord   = regexp.MustCompile(`(?:--\S+ +\b)?(?:'[^']*'|"[^"]*"|\S)+`) // a flag stays with its value
)

// wrapHelp breaks the lines that are longer than helpWidth. A table row continues in its last column,
// and an example remains a valid shell command.
func wrapHelp(text string) string {
	var out []string
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if m := optionLine.FindStringSubmatch(line); m != nil {
			out = append(out, wrapOption(m[1], m[3], m[2] != "")...)
			continue
		}
		if len(line) <= helpWidth {
			out = append(out, line)
			continue
		}
		if m := exampleLine.FindStringSubmatch(line); m != nil {
			out = append(out, wrapExample(m[1], m[2], m[3]+m[4])...)
			continue
		}
		for i+1 < len(lines) && continuesSentence(line, lines[i+1]) {
			i++
			line += " " + strings.TrimSpace(lines[i])
		}
		m := lastColumn.FindStringSubmatch(line)
		out = append(out, fillLines(strings.Fields(m[2]), m[1], strings.Repeat(" ", len(m[1])), "")...)
	}
	return strings.Join(out, "\n")
}

func continuesSentence(line, next string) bool {
	return proseLine.MatchString(line) && proseLine.MatchString(next) && !strings.HasSuffix(line, ".")
}

// wrapOption returns the lines of an option. Long names get their own line.
func wrapOption(names, description string, isRepeatable bool) (lines []string) {
	if isRepeatable && !strings.Contains(description, "repeat") {
		description += "; repeatable"
	}
	if len(names)+2 > optionIndent {
		lines, names = []string{names}, ""
	}
	indent := strings.Repeat(" ", optionIndent)
	return append(lines, fillLines(strings.Fields(description), names+indent[len(names):], indent, "")...)
}

// wrapExample returns the lines of a shell command, after its comment if it has one.
func wrapExample(indent, command, comment string) (lines []string) {
	if comment != "" {
		lines = fillLines(strings.Fields(comment), indent+"# ", indent+"# ", "")
	}
	return append(lines, fillLines(shellWord.FindAllString(command, -1), indent, indent+"    ", ` \`)...)
}

// fillLines distributes words over lines. The first line starts with first, and the others with indent.
// All lines except the last end with suffix.
func fillLines(words []string, first, indent, suffix string) (lines []string) {
	line := first
	for i, word := range words {
		switch {
		case i == 0:
			line += word
		case len(line)+1+len(word)+len(suffix) > helpWidth:
			lines, line = append(lines, line+suffix), indent+word
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}

package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

const (
	helpWidth    = 100 // maximum number of columns, and the number for a pipe
	optionIndent = 28  // columns before the description of an option
)

// The wrapping of package cli would misalign tables and break the examples.
func init() {
	cli.HelpPrinter = func(w io.Writer, template string, data any) {
		var text strings.Builder
		cli.HelpPrinterCustom(&text, template, data, nil)
		fmt.Fprint(w, wrapHelp(text.String(), min(cmp.Or(output.Width(w), helpWidth), helpWidth)))
	}
}

var (
	proseLine   = regexp.MustCompile(`^ {3}\S+( \S+)*$`)
	exampleLine = regexp.MustCompile(`^( {6})((?:\S+ )*eider(?: \S+)*)(?: {2,}(?:# (.*)|\((.*)\)))?$`) // indentation, command, comment
	optionLine  = regexp.MustCompile(`^( {3}--\S+(?: \S+)*?)( \[ -.* \])? {2,}(.*)$`)                  // names, repetition, description
	lastColumn  = regexp.MustCompile(`^(.* {2}|)(.*)$`)
)

// wrapHelp breaks the lines that are longer than width. A table row continues in its last column,
// and an example remains a valid shell command.
func wrapHelp(text string, width int) string {
	var out []string
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if m := optionLine.FindStringSubmatch(line); m != nil {
			out = append(out, wrapOption(m[1], m[3], m[2] != "", width)...)
			continue
		}
		if len(line) <= width {
			out = append(out, line)
			continue
		}
		if m := exampleLine.FindStringSubmatch(line); m != nil {
			out = append(out, wrapExample(m[1], m[2], m[3]+m[4], width)...)
			continue
		}
		for i+1 < len(lines) && continuesSentence(line, lines[i+1]) {
			i++
			line += " " + strings.TrimSpace(lines[i])
		}
		m := lastColumn.FindStringSubmatch(line)
		out = append(out, output.Fill(strings.Fields(m[2]), m[1], strings.Repeat(" ", len(m[1])), "", width)...)
	}
	return strings.Join(out, "\n")
}

func continuesSentence(line, next string) bool {
	return proseLine.MatchString(line) && proseLine.MatchString(next) && !strings.HasSuffix(line, ".")
}

// wrapOption returns the lines of an option. Long names get their own line.
func wrapOption(names, description string, isRepeatable bool, width int) (lines []string) {
	if isRepeatable && !strings.Contains(description, "repeat") {
		description += "; repeatable"
	}
	if len(names)+2 > optionIndent {
		lines = []string{names}
		names = ""
	}
	indent := strings.Repeat(" ", optionIndent)
	return append(lines, output.Fill(strings.Fields(description), names+indent[len(names):], indent, "", width)...)
}

// wrapExample returns the lines of a shell command, after its comment if it has one.
func wrapExample(indent, command, comment string, width int) (lines []string) {
	if comment != "" {
		lines = output.Fill(strings.Fields(comment), indent+"# ", indent+"# ", "", width)
	}
	return append(lines, output.FillCommand(command, indent, width)...)
}

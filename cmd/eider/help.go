package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/lazy"
)

const (
	helpWidth    = 100 // maximum number of columns, and the number for a pipe
	optionIndent = 28  // columns before the description of an option
)

// The wrapping of package cli would misalign tables and break the examples.
func init() {
	cli.HelpPrinter = func(w io.Writer, template string, data any) {
		fmt.Fprint(w, wrapHelp(helpText(template, data), min(cmp.Or(output.Width(w), helpWidth), helpWidth)))
	}
}

const connectionLine = "To select a node or a cluster (-n, --context), see `eider help connection`."

// helpText returns a page of the help, with one line in place of the connection options.
func helpText(template string, data any) string {
	if cmd, ok := data.(*cli.Command); ok {
		if own, connects := option.WithoutConnectionFlags(cmd.Flags); connects {
			shortened := *cmd
			shortened.Flags = own
			data = &shortened
			template += "\n   " + connectionLine + "\n"
		}
	}

	var text strings.Builder
	cli.HelpPrinterCustom(&text, template, data, map[string]any{"join": mainName})
	return text.String()
}

// mainName replaces the function with which the templates of package cli list all names of a command.
func mainName(names []string, _ string) string { return names[0] }

// connectionTopic returns the page `eider help connection`. Package cli has help only for commands.
func connectionTopic() *cli.Command {
	var text strings.Builder
	text.WriteString("Without these options, a command uses the node or the configuration in the working directory, " +
		"otherwise the current context, otherwise the service on this host.\n")
	for _, f := range option.ConnectionFlags() {
		text.WriteString("\n" + f.String())
	}

	return &cli.Command{
		Name:      "connection",
		Usage:     "options that select a node, and authenticate to it",
		UsageText: "eider [OPTIONS] COMMAND [VERB] [OPTIONS] [ARGUMENTS]",
		Description: command.Help(text.String(),
			"eider zone list -c cluster-config.json -n ns1",
			"eider zone list --context prod",
			"eider zone list --socket 192.0.2.1:8053 --ca ca.pem --cert operator-alice.pem"),
		Hidden: true,
		Action: func(c *cli.Context) error {
			return cmdline.Errorf(c, "this is a help topic; did you mean `eider connect`?")
		},
	}
}

var (
	proseLine   = lazy.Regexp(`^ {3}\S+( \S+)*$`)
	exampleLine = lazy.Regexp(`^( {6})((?:\S+ )*eider(?: \S+)*)(?: {2,}(?:# (.*)|\((.*)\)))?$`) // indentation, command, comment
	optionLine  = lazy.Regexp(`^( {3}--\S+(?: \S+)*?)( \[ -.* \])? {2,}(.*)$`)                  // names, repetition, description
	lastColumn  = lazy.Regexp(`^(.* {2}|)(.*)$`)
)

// wrapHelp breaks the lines that are longer than width. A table row continues in its last column,
// and an example remains a valid shell command.
func wrapHelp(text string, width int) string {
	var out []string
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if m := optionLine().FindStringSubmatch(line); m != nil {
			out = append(out, wrapOption(m[1], m[3], m[2] != "", width)...)
			continue
		}
		if len(line) <= width {
			out = append(out, line)
			continue
		}
		if m := exampleLine().FindStringSubmatch(line); m != nil {
			out = append(out, wrapExample(m[1], m[2], m[3]+m[4], width)...)
			continue
		}
		for i+1 < len(lines) && continuesSentence(line, lines[i+1]) {
			i++
			line += " " + strings.TrimSpace(lines[i])
		}
		m := lastColumn().FindStringSubmatch(line)
		out = append(out, output.Fill(strings.Fields(m[2]), m[1], strings.Repeat(" ", len(m[1])), "", width)...)
	}
	return strings.Join(out, "\n")
}

func continuesSentence(line, next string) bool {
	return proseLine().MatchString(line) && proseLine().MatchString(next) && !strings.HasSuffix(line, ".")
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

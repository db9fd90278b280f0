package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

var updatePage = flag.Bool("update", false, "update the command reference in docs")

const generatedMarker = "<!-- `make docs` generates the rest of this page from the program. -->\n"

// The command reference repeats the help of each command. `make docs` updates it.
func TestCommandsPage(t *testing.T) {
	index, err := os.ReadFile("../../docs/reference/commands.md")
	require.NoError(t, err)
	head, _, ok := strings.Cut(string(index), generatedMarker)
	require.True(t, ok, "docs/reference/commands.md has no line %q", generatedMarker)
	pages := describeCommands(t, newApp(nil, nil, nil))
	pages["commands.md"] = head + generatedMarker + pages["commands.md"]
	for name, page := range pages {
		if old, _ := os.ReadFile("../../docs/reference/" + name); page == string(old) {
			continue
		}
		if assert.True(t, *updatePage, "docs/reference/%s is outdated: run `make docs` and commit the page", name) {
			require.NoError(t, os.WriteFile("../../docs/reference/"+name, []byte(page), 0o644))
		}
	}
}

// commandGroups assigns each command to a page of the reference.
var commandGroups = []struct {
	page, title string
	commands    []string
}{
	{"records", "Record commands", []string{"record", "owner", "console", "changes", "undo", "confirm"}},
	{"zones", "Zone commands", []string{"zone", "template", "sync"}},
	{"dnssec", "DNSSEC commands", []string{"dnssec"}},
	{"views", "View and failover commands", []string{"view", "check"}},
	{"access", "Access commands", []string{
		"connect", "disconnect", "key", "keytab", "acl", "token", "user", "session", "web", "https", "certificate",
	}},
	{"cluster", "Node and cluster commands", []string{"status", "setup", "node", "cluster", "alert", "context", "config"}},
	{"data", "Migration and backup commands", []string{"import", "compare", "backup", "restore", "verify"}},
	{"tools", "Tools", []string{"query", "tail", "api", "version", "completion"}},
}

// describeCommands returns the page of each group, and the index for commands.md.
func describeCommands(t *testing.T, app *cli.App) map[string]string {
	pages := map[string]string{}
	var index strings.Builder
	remaining := slices.DeleteFunc(slices.Clone(app.Commands), func(c *cli.Command) bool { return c.Hidden })
	for _, group := range commandGroups {
		page := "commands-" + group.page + ".md"
		var sections strings.Builder
		fmt.Fprintf(&sections,
			"# %s\n\n<!-- `make docs` generates this page from the help of the program. -->\n\nSee also [all commands](commands.md).\n",
			group.title)
		fmt.Fprintf(&index, "\n## [%s](%s)\n\n| command | summary |\n|---|---|\n", group.title, page)

		var describe func(parent string, cmd *cli.Command)
		describe = func(parent string, cmd *cli.Command) {
			name := parent + " " + cmd.Name
			if len(cmd.Subcommands) == 0 || len(cmd.Flags) > 0 { // not only a group
				fmt.Fprintf(&index, "| [`%s`](%s#%s) | %s |\n", name, page, strings.ReplaceAll(name, " ", "-"), escapeCell(cmd.Usage))
				describeCommand(&sections, name, cmd)
			}

			for _, sub := range cmd.Subcommands {
				if !sub.Hidden && sub.Name != "help" {
					describe(name, sub)
				}
			}
		}

		for _, name := range group.commands {
			describe("eider", app.Command(name))
			remaining = slices.DeleteFunc(remaining, func(c *cli.Command) bool { return c.Name == name })
		}

		pages[page] = sections.String()
	}

	for _, cmd := range remaining {
		assert.Fail(t, "a command is on no page of the reference", "add eider %s to commandGroups", cmd.Name)
	}
	pages["commands.md"] = index.String()
	return pages
}

func describeCommand(out *strings.Builder, name string, cmd *cli.Command) {
	usage := name
	if len(cmd.Flags) > 0 {
		usage += " [options]"
	}
	fmt.Fprintf(out, "\n## %s\n\n%s.\n\n```text\n%s\n```\n\n",
		name, strings.ToUpper(cmd.Usage[:1])+escapeMarkdown(cmd.Usage[1:]), strings.TrimSpace(usage+" "+cmd.ArgsUsage))
	writeDescription(out, cmd.Description)
	flags, connects := option.WithoutConnectionFlags(cmd.Flags) // commands.md lists those once
	rows := ""
	for _, f := range flags {
		names, means, _ := strings.Cut(f.String(), "\t")
		rows += fmt.Sprintf("| `%s` | %s |\n", strings.TrimSpace(names), escapeCell(means))
	}
	if rows != "" {
		out.WriteString("\n| option | meaning |\n|---|---|\n" + rows)
	}
	if connects {
		out.WriteString("\nThis command needs a running node: see [select a node](commands.md#select-a-node).\n")
	}
}

// writeDescription writes the description of a command: indented lines become
// code blocks.
func writeDescription(out *strings.Builder, text string) {
	block := "" // the language of the open code block
	for i, line := range strings.Split(strings.TrimSpace(text), "\n") {
		indented := strings.HasPrefix(line, "   ")
		switch {
		case line == "Examples:":
			block = "sh"
			out.WriteString("```sh\n")
			continue
		case indented && block == "":
			block = "text"
			out.WriteString("```text\n")
		case !indented && line != "" && block != "":
			out.WriteString("```\n\n")
			block = ""
		case line == "" && block == "text":
			out.WriteString("```\n")
			block = ""
		}
		if block == "" {
			line = escapeMarkdown(line)
		}
		if line != "" || i > 0 {
			out.WriteString(strings.TrimPrefix(line, "   ") + "\n")
		}
	}
	if block != "" {
		out.WriteString("```\n")
	}
}

var outsideCode = regexp.MustCompile("`[^`]*`|[*<|]")

// escapeMarkdown escapes Markdown syntax outside code spans.
func escapeMarkdown(text string) string {
	return outsideCode.ReplaceAllStringFunc(text, func(s string) string {
		if len(s) == 1 {
			return `\` + s
		}
		return s
	})
}

// escapeCell escapes text for a table, where a bar ends a cell even in a code span.
func escapeCell(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(escapeMarkdown(strings.TrimSpace(text)), `\|`, "|"), "|", `\|`)
}

// The page of a top-level directory states the responsibility of each package in it, except for subpackages of those.
func TestLintDirectoryPagesListEveryPackage(t *testing.T) {
	lintOnly(t)

	for name := range allPackages(t) {
		if strings.Count(name, "/") != 1 {
			continue
		}

		page, err := os.ReadFile(path.Join("../..", path.Dir(name), "README.md"))
		require.NoError(t, err)
		isListed := strings.Contains(string(page), "`"+path.Base(name)+"`")
		assert.True(t, isListed, "%s/README.md must list %s", path.Dir(name), name)
	}
}

var jobDeclaration = regexp.MustCompile(`(?:\b[jJ]obs\.Add\(|const \w+Job = )"([^"]+)"\)?(?: +// works on (.+))?`)

// The reference has each job that a node reports. `make docs` updates it.
func TestJobsPage(t *testing.T) {
	const name = "../../docs/reference/jobs.md"
	page, err := os.ReadFile(name)
	require.NoError(t, err)
	head, _, _ := strings.Cut(string(page), generatedMarker)

	var rows []string
	eachSource(t, func(file, code string) {
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return
		}
		for _, match := range jobDeclaration.FindAllStringSubmatch(code, -1) {
			assert.NotEmpty(t, match[2], "the job %q in %s needs a comment such as // works on the leader", match[1], file)
			rows = append(rows, fmt.Sprintf("| *%s* | %s | `%s` |\n", match[1], match[2], file))
		}
	})
	slices.Sort(rows)
	want := head + generatedMarker + "\n| job | works on | source |\n|---|---|---|\n" + strings.Join(rows, "")

	if *updatePage {
		require.NoError(t, os.WriteFile(name, []byte(want), 0o644))
		return
	}
	assert.Equal(t, want, string(page), "run `make docs`, and commit the page")
}

var flowStep = regexp.MustCompile("(?m)^\\| `([\\w./-]+\\.go)` \\| `(\\w+)` \\|")

// The query path and the write path refer to existing functions.
func TestLintArchitectureRefersToExistingFunctions(t *testing.T) {
	lintOnly(t)
	page, err := os.ReadFile("../../docs/project/architecture.md")
	require.NoError(t, err)
	steps := flowStep.FindAllStringSubmatch(string(page), -1)
	assert.GreaterOrEqual(t, len(steps), 10, "docs/project/architecture.md lists %d functions, want at least 10", len(steps))
	for _, step := range steps {
		code, err := os.ReadFile("../../" + step[1])
		require.NoError(t, err)
		declaration := regexp.MustCompile(`(?m)^func (\([^)]*\) )?` + step[2] + `\(`)
		assert.True(t, declaration.Match(code), "docs/project/architecture.md: function %s not found in %s", step[2], step[1])
	}
}

var (
	namedFile = regexp.MustCompile("`([\\w./-]+\\.go)`")
	namedDir  = regexp.MustCompile("`([\\w/-]+)/[\\w-]+\\.go`")
)

// The Go files that the manual and each README.md mention exist: relative to the root, to the
// page, or to another file in the same line, as in "`store/view/view.go`, `apply.go`".
func TestLintNamedFiles(t *testing.T) {
	lintOnly(t)
	root := os.DirFS("../..")
	eachSource(t, func(page, text string) {
		if path.Base(page) != "README.md" && !isManualPage(page) {
			return
		}
		for line := range strings.Lines(text) {
			dirs := []string{".", path.Dir(page)}
			for _, m := range namedDir.FindAllStringSubmatch(line, -1) {
				dirs = append(dirs, m[1], path.Join(path.Dir(page), m[1]))
			}
			for _, m := range namedFile.FindAllStringSubmatch(line, -1) {
				assert.True(t, slices.ContainsFunc(dirs, func(dir string) bool {
					_, err := fs.Stat(root, path.Join(dir, m[1]))
					return err == nil
				}), "%s mentions %s, which does not exist", page, m[1])
			}
		}
	})
}

var (
	codeInText  = regexp.MustCompile("`(eider [^`]+)`")
	quoted      = regexp.MustCompile(`"[^"]*"`)
	codeInBlock = regexp.MustCompile(`(?:^|[|(] *|; *)(?:bin/)?(eider [^|#>&);]*)`)
)

// The commands and options in the manual exist.
func TestLintNamedCommands(t *testing.T) {
	lintOnly(t)
	app := newApp(nil, nil, nil)
	checked := 0
	for _, page := range manualPages(t) {
		text, err := os.ReadFile("../../" + page)
		require.NoError(t, err)

		block := ""
		for line := range strings.Lines(string(text)) {
			if language, fence := strings.CutPrefix(strings.TrimSpace(line), "```"); fence {
				block = language
				continue
			}

			code := codeInText
			if block == "sh" {
				code = codeInBlock
			}

			for _, m := range code.FindAllStringSubmatch(strings.TrimSpace(line), -1) {
				checked++
				words := strings.Fields(quoted.ReplaceAllString(m[1], "TEXT"))
				assert.Empty(t, commandLineError(app, words), "%s: `%s`", page, m[1])
			}
		}
	}
	assert.GreaterOrEqual(t, checked, 200)
}

// commandLineError describes an unknown command or option in a command line, or returns "".
func commandLineError(app *cli.App, words []string) string {
	if len(words) > 1 && !cmdline.IsHelpFlag(words[1]) { // options may precede the command
		if _, names, rest := cmdline.FindCommand(app, words[1:]); len(names) > 0 {
			words = slices.Concat(words[:1], names, rest)
		}
	}

	commands := app.Commands
	flags := []cli.Flag{cli.HelpFlag}
	at := 1
	for ; at < len(words) && !strings.HasPrefix(words[at], "-"); at++ {
		i := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.HasName(words[at]) })
		if i < 0 {
			break
		}
		flags = append(commands[i].Flags, cli.HelpFlag)
		commands = commands[i].Subcommands
	}

	switch {
	case at == 1 && len(words) > 1 && !strings.HasPrefix(words[1], "-"):
		return "unknown command"
	case at == 1: // the short form of `eider node`
		flags = append(option.NodeFlags(), cli.HelpFlag)
	case at < len(words) && len(commands) > 0 && len(flags) == 1:
		return "unknown command " + words[at]
	}

	for _, word := range words[at:] {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		isOption := strings.HasPrefix(word, "-") && name != ""
		if !isOption || (name[0] >= '0' && name[0] <= '9') {
			continue
		}
		if !slices.ContainsFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) }) {
			return "unknown option " + word
		}
	}

	return ""
}

func isManualPage(name string) bool {
	return name == "README.md" || (strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md")
}

func manualPages(t *testing.T) (names []string) {
	eachSource(t, func(name, _ string) {
		if isManualPage(name) {
			names = append(names, name)
		}
	})
	return names
}

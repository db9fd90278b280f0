package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
)

// commandInMessage matches a command that a message suggests, in backquotes or after a colon.
var commandInMessage = regexp.MustCompile("`(eider [^`]+)`|(?:: |with |by )(eider [a-z-]+ [a-z-]+[^`;,)]*)")

// inspectProduct calls visit for each syntax node of the product's source, without tests and tools.
func inspectProduct(t *testing.T, visit func(at token.Position, n ast.Node)) {
	t.Helper()
	eachSource(t, func(name, text string) {
		isTool := strings.HasPrefix(name, "cmd/eidertest/") || strings.HasPrefix(name, "cmd/eider-")
		if isTool || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return
		}

		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "../../"+name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(files.Position(n.Pos()), n)
		}
	})
}

// stringLiteral returns the value of a string literal, or of the one that starts a concatenation.
func stringLiteral(n ast.Node) (string, bool) {
	if sum, ok := n.(*ast.BinaryExpr); ok {
		return stringLiteral(sum.X)
	}
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// Commands and options suggested by messages exist.
func TestLintCommandsInMessages(t *testing.T) {
	lintOnly(t)
	app := newApp(nil, nil, nil)
	checked := 0
	inspectProduct(t, func(at token.Position, n ast.Node) {
		text, ok := stringLiteral(n)
		if !ok {
			return
		}
		for _, m := range commandInMessage.FindAllStringSubmatch(text, -1) {
			checked++
			command := m[1] + m[2]
			if why := commandLineError(app, strings.Fields(quoted.ReplaceAllString(strings.Split(command, "|")[0], "TEXT"))); why != "" {
				t.Errorf("%s: `%s` is not a valid command: %s", at, command, why)
			}
		}
	})
	if checked < 100 {
		t.Errorf("messages suggest %d commands, want more", checked)
	}
}

// logMessage returns the constant message of a call that logs, unless its level is below warning.
func logMessage(n ast.Node) (string, bool) {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return "", false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	switch {
	case !ok:
	case len(call.Args) > 0 && (method.Sel.Name == "Warn" || method.Sel.Name == "Error"):
		return stringLiteral(call.Args[0])
	case len(call.Args) > 2 && (method.Sel.Name == "Log" || method.Sel.Name == "LogAttrs"):
		if level := types.ExprString(call.Args[1]); level != "slog.LevelInfo" && level != "slog.LevelDebug" {
			return stringLiteral(call.Args[2])
		}
	}
	return "", false
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

// firstColumn returns the code spans in the first column of the tables of a page.
func firstColumn(t *testing.T, page string) (spans []string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if cells := strings.Split(line, "|"); len(cells) > 2 && cells[0] == "" {
			for _, m := range codeSpan.FindAllStringSubmatch(cells[1], -1) {
				spans = append(spans, m[1])
			}
		}
	}
	return spans
}

func TestLintManualListsEveryWarningAndError(t *testing.T) {
	lintOnly(t)
	documented := firstColumn(t, "reference/log-messages.md")
	used := map[string]bool{}
	inspectProduct(t, func(at token.Position, n ast.Node) {
		message, ok := logMessage(n)
		if !ok {
			return
		}
		i := slices.IndexFunc(documented, func(start string) bool { return strings.HasPrefix(message, start) })
		if i < 0 {
			t.Errorf("%s: %q is missing from docs/reference/log-messages.md", at, message)
			return
		}
		used[documented[i]] = true
	})
	for _, start := range documented {
		if !used[start] {
			t.Errorf("docs/reference/log-messages.md lists %q, which is never logged", start)
		}
	}
}

func TestManualListsEveryZoneSetting(t *testing.T) {
	var settings []string
	for line := range strings.Lines(zoneconfig.SettingsHelp()) {
		settings = append(settings, strings.Fields(line)[0])
	}
	if documented := firstColumn(t, "reference/zone-settings.md"); !slices.Equal(documented, settings) {
		t.Errorf("docs/reference/zone-settings.md lists %v, want %v", documented, settings)
	}
}

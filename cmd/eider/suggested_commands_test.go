package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// messageText returns the text of a string literal or a concatenation, with %v for each operand that
// is not a literal.
func messageText(e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
		return messageText(sum.X) + messageText(sum.Y)
	}
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		text, _ := strconv.Unquote(literal.Value)
		return text
	}
	return "%v"
}

var (
	// commandText matches a command up to the punctuation or the word that ends it.
	commandText = regexp.MustCompile(`\beider ([a-z-]+)(.*?)(?:[;)\n` + "`" + `]|[,.:] | \(| (?:and|or|to) |$)`)
	formatVerb  = regexp.MustCompile(`%[\d.]*(\[\d+\])?[dqsv]\b`)
)

// hashLabels are the starts of texts that look like commands, but are inputs of hash functions.
var hashLabels = []string{"eider cluster\x00", "eider cluster by count\x00", "eider session id\x00"}

// handMadeCommand returns the first command in a message that has a variable part.
func handMadeCommand(app *cli.App, message string) string {
	for _, m := range commandText.FindAllStringSubmatch(message, -1) {
		if (app.Command(m[1]) != nil || m[1][0] == '-') && formatVerb.MatchString(m[2]) {
			return "eider " + m[1] + m[2]
		}
	}
	return ""
}

// templateError returns why suggest.Command cannot use a template, or "".
func templateError(app *cli.App, template string) string {
	words := strings.Fields(strings.Split(template, "|")[0])
	if why := commandLineError(app, words); why != "" {
		return why
	}
	command, _, _ := cmdline.FindCommand(app, words[1:])

	for i, word := range words {
		flag := cmdline.FindFlag(command.Flags, word)
		isFollowedByVerb := !strings.Contains(word, "=") && i+1 < len(words) && formatVerb.MatchString(words[i+1])
		switch {
		case slices.ContainsFunc(formatVerb.FindAllString(word, -1), func(verb string) bool { return !strings.HasSuffix(verb, "v") }):
			return "use %v in " + word
		case flag != nil && cmdline.NeedsValue(flag) && isFollowedByVerb:
			return fmt.Sprintf("write %s=%s", word, words[i+1])
		case flag != nil && !cmdline.NeedsValue(flag) && formatVerb.MatchString(word):
			return word + " takes no value"
		}
	}

	return ""
}

// reasonError returns why Reason.Error would not quote all commands of a message, or "".
func reasonError(app *cli.App, message string) string {
	for part := range strings.SplitSeq(message, ";") {
		if handMadeCommand(app, part) == "" {
			continue
		}
		template := part[strings.Index(part, "eider "):]
		if strings.Contains(template, "%v") || handMadeCommand(app, template) != template {
			return "give its verbs indexes, and end it with a semicolon or the message"
		}
		if why := templateError(app, template); why != "" {
			return why
		}
	}
	return ""
}

func TestLintOnlyPackageSuggestFillsCommands(t *testing.T) {
	lintOnly(t)
	app := newApp(nil, nil, nil)
	checked := map[ast.Node]bool{}
	templates := 0
	var markOperands func(e ast.Expr)
	markOperands = func(e ast.Expr) {
		if sum, ok := e.(*ast.BinaryExpr); ok {
			checked[sum.X] = true
			checked[sum.Y] = true
			markOperands(sum.X)
			markOperands(sum.Y)
		}
	}
	inspectProduct(t, func(at token.Position, n ast.Node) {
		file := strings.TrimPrefix(filepath.ToSlash(at.Filename), "../../")
		switch e := n.(type) {
		case *ast.CallExpr:
			if types.ExprString(e.Fun) != "suggest.Command" {
				return
			}
			template := messageText(e.Args[0])
			checked[e.Args[0]] = true
			if !strings.HasPrefix(template, "eider ") {
				return
			}
			templates++
			if assert.IsType(t, &ast.BasicLit{}, e.Args[0], "%s: the template must be one literal", at) {
				assert.Empty(t, templateError(app, template), "%s: `%s` is not a valid command", at, template)
				assert.Len(t, e.Args[1:], strings.Count(template, "%v"), "%s: the arguments of `%s`", at, template)
			}
		case *ast.BasicLit, *ast.BinaryExpr:
			if checked[e] {
				return
			}
			markOperands(e.(ast.Expr))
			message := messageText(e.(ast.Expr))
			switch command := handMadeCommand(app, message); {
			case command == "", strings.HasPrefix(file, "cmd/internal/"):
			case slices.ContainsFunc(hashLabels, func(label string) bool { return strings.HasPrefix(message, label) }):
			case file == "store/apply/released_reasons.go": // nodes of earlier releases store these bytes
			case strings.HasPrefix(file, "store/record/reason_texts"):
				assert.Empty(t, reasonError(app, message), "%s: `%s` is not a valid command", at, command)
			default:
				assert.Fail(t, "a command has a variable part", "%s: build `%s` with suggest.Command", at, command)
			}
		}
	})
	assert.GreaterOrEqual(t, templates, 80)
}

func TestVariablePartsOfCommandsAreFound(t *testing.T) {
	app := newApp(nil, nil, nil)
	for source, isFound := range map[string]bool{
		`"run: eider zone show %s"`:                     true,
		`"run: eider zone " + "show %[1]v"`:             true,
		`"run: eider zone show " + name`:                true,
		`"run: eider zone set a guard=%q; then retry"`:  true,
		`"run: eider -n %d"`:                            true,
		`"zone %s: run eider zone list"`:                false,
		`"run eider zone list, which shows %s"`:         false,
		`"eider zone create a primaries=192.0.2.1%key"`: false,
		`"eider %s, commit %s"`:                         false,
	} {
		e, err := parser.ParseExpr(source)
		require.NoError(t, err)
		got := handMadeCommand(app, messageText(e))
		assert.Equal(t, isFound, got != "", "%s: found %q", source, got)
	}
}

var ruleInAdvice = regexp.MustCompile("eider acl add( --[^`]*)")

// An import cannot know all values, but it names each option without which the command is refused.
func TestAdviceOfImportsHasCompleteRules(t *testing.T) {
	required := []*regexp.Regexp{
		regexp.MustCompile(`--zone\b`), regexp.MustCompile(`--allow\b`), regexp.MustCompile(`--(prefix|key|principal)\b`),
	}
	checked := 0
	inspectProduct(t, func(at token.Position, n ast.Node) {
		text, ok := stringLiteral(n)
		if !ok || !strings.Contains(filepath.ToSlash(at.Filename), "cluster/procedures/migrate/") {
			return
		}
		for _, m := range ruleInAdvice.FindAllStringSubmatch(text, -1) {
			checked++
			for _, option := range required {
				assert.Regexp(t, option, m[1], "%s", at)
			}
		}
	})
	assert.GreaterOrEqual(t, checked, 10)
}

package main

import (
	"bytes"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	// maxColumns is the width of Go code, which the linter checks, and of Markdown text.
	maxColumns = 140
	// maxUnbreakableColumns is the width of other lines, such as the output of a command.
	maxUnbreakableColumns = 200
	// longLinesPerThousand limits the lines of all kinds that exceed maxColumns.
	longLinesPerThousand = 2
)

var (
	// rootFiles are the sources outside ownPackages. Other files of the root directory are the user's.
	rootFiles = []string{
		".ci", ".github", ".golangci.yml", ".prettierrc.json", "CHANGELOG.md", "Makefile", "README.md", "cluster-config.json",
	}
	// outputDirs contain no sources.
	outputDirs = []string{"bin", "eider-data", "node_modules"}
	// generatedOrRecorded matches generated pages and test data.
	generatedOrRecorded = regexp.MustCompile(`^docs/reference/commands[\w-]*\.md$|/testdata/.*\.(txt|txtar|json|fail)$`)
	// unbreakable matches a row of a Markdown table, and a JSON member whose value is a string.
	unbreakable = regexp.MustCompile(`^\s*(\|.*\||"\w+": "(\\.|[^"\\])*",?)$`)
)

// lintOnly skips a test unless -run selects it. Tests named TestLint... judge the files of the
// working tree, not the program, so a stray file can fail them.
func lintOnly(t *testing.T) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip("run it with make lint")
	}
}

// eachSource calls visit for each source file of the repository.
func eachSource(t *testing.T, visit func(name, text string)) {
	t.Helper()
	root := os.DirFS("../..")
	extensions := strings.Fields(".go .md .js .css .html .json .yml .yaml .tpl .sh .mk .txt .txtar")
	visitIfSource := func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains(outputDirs, d.Name()) {
			return fs.SkipDir
		}
		isSource := slices.Contains(extensions, path.Ext(name)) || name == "Makefile" || path.Dir(name) == ".ci"
		if !d.Type().IsRegular() || !isSource {
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err == nil && !bytes.Contains(text, []byte{0}) {
			visit(name, string(text))
		}
		return err
	}

	for _, top := range slices.Concat(ownPackages, rootFiles) {
		require.NoError(t, fs.WalkDir(root, top, visitIfSource))
	}
}

func TestLintLinesAreShort(t *testing.T) {
	lintOnly(t)
	total := 0
	long := 0
	eachSource(t, func(name, text string) {
		inCodeBlock := false
		for i, line := range strings.Split(text, "\n") {
			if strings.HasPrefix(strings.TrimSpace(line), "```") {
				inCodeBlock = !inCodeBlock
			}

			total++
			columns := utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "    "))
			if columns <= maxColumns {
				continue
			}

			long++
			limit := maxUnbreakableColumns
			if path.Ext(name) == ".md" && !inCodeBlock {
				limit = maxColumns
			}
			if columns > limit && !generatedOrRecorded.MatchString(name) {
				assert.Regexp(t, unbreakable, line, "%s:%d has %d columns; wrap it within %d", name, i+1, columns, maxColumns)
			}
		}
	})

	t.Logf("%d of %d lines have more than %d columns", long, total, maxColumns)
	assert.LessOrEqual(t, long*1000, total*longLinesPerThousand, "too many long lines; shorten rows of tables, or lines of test data")
}

func TestLintNoHiddenAssignments(t *testing.T) {
	lintOnly(t)
	eachSource(t, func(name, text string) {
		if path.Ext(name) != ".go" {
			return
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		for n := range ast.Preorder(file) {
			if hidesStatement(n) {
				assert.Fail(t, "move the statement in front of the if or switch", files.Position(n.Pos()).String())
			}
		}
	})
}

// hidesStatement reports whether n is an if or switch whose initial statement does something other
// than assign to err, ok or a new variable that one of its conditions tests.
func hidesStatement(n ast.Node) bool {
	initial, conditions := statementHeader(n)
	assignment, ok := initial.(*ast.AssignStmt)
	if !ok {
		return initial != nil
	}
	var tested []string
	for _, condition := range conditions {
		for part := range ast.Preorder(condition) {
			if id, ok := part.(*ast.Ident); ok {
				tested = append(tested, id.Name)
			}
		}
	}
	return !slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		id, ok := target.(*ast.Ident)
		if !ok || !slices.Contains(tested, id.Name) {
			return false
		}
		return assignment.Tok == token.DEFINE || id.Name == "err" || id.Name == "ok"
	})
}

// statementHeader returns the initial statement of an if or switch, and all its conditions.
func statementHeader(n ast.Node) (initial ast.Stmt, conditions []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		for branch := n; branch != nil; branch, _ = branch.Else.(*ast.IfStmt) {
			conditions = append(conditions, branch.Cond)
		}
		return n.Init, conditions
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}

func TestOnlyTestedAssignmentsAreAllowed(t *testing.T) {
	for statement, hidden := range map[string]bool{
		"if n > 0 {}":                        false,
		"if n := f(); n > 0 {}":              false,
		"if n, err = f(); err != nil {}":     false,
		"if n := f(); a {} else if n > 0 {}": false,
		"switch n := f(); { case n > 0: }":   false,
		"switch v := f(); v.(type) {}":       false,
		"if n = f(); n > 0 {}":               true,
		"if n, err = f(); n > 0 {}":          true,
		"if x.filter = nil; err != nil {}":   true,
		"if n := f(); a {}":                  true,
		"if n++; n > 0 {}":                   true,
		"switch f(); { case n > 0: }":        true,
	} {
		function, err := parser.ParseExpr("func() { " + statement + " }")
		require.NoError(t, err)
		got := hidesStatement(function.(*ast.FuncLit).Body.List[0])
		assert.Equal(t, hidden, got, "%s: hidden is %t, want %t", statement, got, hidden)
	}
}

// A receiver keeps its name when its type is renamed, and then misleads.
func TestLintReceiversAbbreviateTheirTypes(t *testing.T) {
	lintOnly(t)
	method := regexp.MustCompile(`(?m)^func \(([a-zA-Z]\w*) \*?(\w+)`)
	eachSource(t, func(name, text string) {
		if path.Ext(name) != ".go" {
			return
		}
		for _, m := range method.FindAllStringSubmatch(text, -1) {
			assert.True(t, abbreviates(m[1], m[2]), "%s: name the receiver %s after its type %s", name, m[1], m[2])
		}
	})
}

// abbreviates reports whether the letters of name occur in typeName in their order, from the start of a word on.
func abbreviates(name, typeName string) bool {
	if name == "tx" { // as in bbolt and database/sql
		return typeName == "transaction"
	}

	first := `(^(?i:` + name[:1] + `)|` + strings.ToUpper(name[:1]) + `)`
	rest := strings.Join(strings.Split(name[1:], ""), ".*")
	return regexp.MustCompile(first + `(?i).*` + rest).MatchString(typeName)
}

package apply_test

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
)

// Nodes of releases up to 0.3.0 store these texts. If this test fails, restore the text that was
// changed.
func TestReleasedTextsAreUnchanged(t *testing.T) {
	h := sha256.New()
	for n, text := range apply.ReleasedTexts {
		fmt.Fprintln(h, n, text, apply.TextsBeforeKept[record.ReasonNumber(n)])
	}

	assert.Equal(t, "eed578e7c2c3588e", fmt.Sprintf("%x", h.Sum(nil)[:8]), "the released texts have changed")
}

// parseReasonSources returns the files that create reasons, and the names of the reasons by number.
func parseReasonSources(t *testing.T) (files []*ast.File, names []string) {
	t.Helper()
	for _, dir := range []string{"../record", "../dnssec/zonemd", "."} {
		paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
		require.NoError(t, err)

		for _, path := range paths {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			files = append(files, file)

			if filepath.Base(path) != "reason_numbers.go" {
				continue
			}
			for _, spec := range file.Decls[0].(*ast.GenDecl).Specs {
				names = append(names, spec.(*ast.ValueSpec).Names[0].Name)
			}
		}
	}
	return files, names
}

// Each call has the arguments that the message and the released text need. Messages show them with
// %v, which fits any type, except for text.
func TestReasonsFitTheirArguments(t *testing.T) {
	files, names := parseReasonSources(t)

	called := map[int]bool{}
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
				if number := slices.Index(names, identifier(call.Args[0])) + 1; number > 0 {
					called[number] = true
					checkArguments(t, names[number-1], record.ReasonNumber(number), len(call.Args)-1)
				}
			}
			return true
		})
	}

	assert.GreaterOrEqual(t, len(called), 200, "too few calls were found")
}

// identifier returns the name of a constant, without its package.
func identifier(e ast.Expr) string {
	if s, ok := e.(*ast.SelectorExpr); ok {
		e = s.Sel
	}
	name, _ := e.(*ast.Ident)
	if name == nil {
		return ""
	}
	return name.Name
}

func checkArguments(t *testing.T, name string, number record.ReasonNumber, count int) {
	t.Helper()
	reason := record.NewReason(number, slices.Repeat([]any{"x"}, count)...)
	if number != record.ReasonWireLabel {
		assert.NotContains(t, reason.Error(), "%!", "%s with %d arguments", name, count)
	}
	if int(number) >= len(apply.ReleasedTexts) {
		return
	}

	for _, level := range []uint16{1, 5} {
		text := apply.ReleasedText(level, reason)
		for _, mismatch := range []string{"%!(EXTRA", "(MISSING)", "(BADINDEX)"} {
			assert.NotContains(t, text, mismatch, "%s with %d arguments at level %d", name, count, level)
		}
	}
}

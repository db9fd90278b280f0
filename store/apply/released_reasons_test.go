package apply_test

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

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
	if got, want := fmt.Sprintf("%x", h.Sum(nil)[:8]), "eed578e7c2c3588e"; got != want {
		t.Errorf("the released texts have changed: hash %s, want %s", got, want)
	}
}

// Each call has the arguments that the message and the released text need. Messages show them with
// %v, which fits any type, except for text.
func TestReasonsFitTheirArguments(t *testing.T) {
	var files []*ast.File
	var names []string // of the reasons, by number
	for _, dir := range []string{"../record", "../zonemd", "."} {
		paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
			if filepath.Base(path) != "reason_numbers.go" {
				continue
			}
			for _, spec := range file.Decls[0].(*ast.GenDecl).Specs {
				names = append(names, spec.(*ast.ValueSpec).Names[0].Name)
			}
		}
	}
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
	if len(called) < 200 {
		t.Errorf("found calls with %d reasons", len(called))
	}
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
	reason := record.NewReason(number, slices.Repeat([]any{"x"}, count)...)
	if text := reason.Error(); strings.Contains(text, "%!") && number != record.ReasonWireLabel {
		t.Errorf("%s with %d arguments: %s", name, count, text)
	}
	if int(number) >= len(apply.ReleasedTexts) {
		return
	}
	for _, level := range []uint16{1, 5} {
		text := apply.ReleasedText(level, reason)
		if strings.Contains(text, "%!(EXTRA") || strings.Contains(text, "(MISSING)") || strings.Contains(text, "(BADINDEX)") {
			t.Errorf("%s with %d arguments at level %d: %s", name, count, level, text)
		}
	}
}

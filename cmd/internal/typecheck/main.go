// Command typecheck checks the types of a package and its dependencies for other systems. It finds
// most errors of a build for them in a tenth of the time, since it generates no code.
//
//	typecheck PACKAGE GOOS/GOARCH...
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: typecheck PACKAGE GOOS/GOARCH...")
		os.Exit(2)
	}

	for _, system := range os.Args[2:] {
		if err := checkSystem(os.Args[1], system); err != nil {
			fmt.Fprintf(os.Stderr, "%v\ntypecheck: %s does not build for %s\n", err, os.Args[1], system)
			os.Exit(1)
		}
	}
}

// listedPackage is the part of the output of `go list -json` that the check needs.
type listedPackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string // import paths that stand for vendored packages
	Standard   bool
}

// checkSystem returns the errors of the first package that has any on a system such as linux/arm64.
func checkSystem(pattern, system string) error {
	goos, goarch, _ := strings.Cut(system, "/")
	packages, err := listWithDependencies(pattern, goos, goarch)
	if err != nil {
		return err
	}

	c := checker{
		files:   token.NewFileSet(),
		sizes:   types.SizesFor("gc", goarch),
		checked: map[string]*types.Package{"unsafe": types.Unsafe},
	}
	for _, p := range packages {
		if err := c.check(p); err != nil {
			return err
		}
	}
	return nil
}

// listWithDependencies returns each package after those that it imports.
func listWithDependencies(pattern, goos, goarch string) ([]listedPackage, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Standard", pattern)
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, &stderr)
	}

	var packages []listedPackage
	decoder := json.NewDecoder(bytes.NewReader(out))
	for decoder.More() {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// checker holds the packages of one system.
type checker struct {
	files   *token.FileSet
	sizes   types.Sizes
	checked map[string]*types.Package // by import path
}

// check checks a package whose imports have been checked.
func (c *checker) check(p listedPackage) error {
	if p.ImportPath == "unsafe" {
		return nil
	}

	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}

	var problems []error
	config := types.Config{
		IgnoreFuncBodies: p.Standard,
		Sizes:            c.sizes,
		Importer:         importer{checked: c.checked, vendored: p.ImportMap},
		Error:            func(err error) { problems = append(problems, err) },
	}
	c.checked[p.ImportPath], _ = config.Check(p.ImportPath, c.files, files, nil) // its error is the first of problems
	return errors.Join(problems...)
}

// importer resolves the imports of one package.
type importer struct {
	checked  map[string]*types.Package
	vendored map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if resolved, ok := i.vendored[path]; ok {
		path = resolved
	}

	p, ok := i.checked[path]
	if !ok {
		return nil, fmt.Errorf("go list omitted %s", path)
	}
	return p, nil
}

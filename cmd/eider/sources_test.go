package main

import (
	"bytes"
	"flag"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// rootFiles are the sources outside ownPackages. Other files of the root directory are the user's.
	rootFiles = []string{
		".ci", ".github", ".golangci.yml", ".prettierrc.json", "CHANGELOG.md", "Makefile", "README.md", "cluster-config.json",
	}
	// outputDirs contain no sources.
	outputDirs = []string{"bin", "eider-data", "node_modules"}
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

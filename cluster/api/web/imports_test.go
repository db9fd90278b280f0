package web

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// importRegexp matches the modules that a module loads. Comments, with their imports of types, are
// not served.
var importRegexp = regexp.MustCompile(`(?:from |import ?\(?)'(\.[\w./]+)'`)

// The modules form layers: none imports a module that depends on it.
func TestModulesHaveNoImportCycle(t *testing.T) {
	checked := map[string]bool{}
	var visit func(name string, importers []string)
	visit = func(name string, importers []string) {
		if i := slices.Index(importers, name); i >= 0 {
			t.Errorf("import cycle: %s → %s", strings.Join(importers[i:], " → "), name)
			return
		}
		if checked[name] {
			return
		}
		checked[name] = true
		for _, match := range importRegexp.FindAllStringSubmatch(string(files()[name].data), -1) {
			visit(path.Join(path.Dir(name), match[1]), append(importers, name))
		}
	}
	visit("main.js", nil)
	for _, name := range slices.Sorted(maps.Keys(files())) {
		if strings.HasSuffix(name, ".js") && !checked[name] {
			t.Errorf("%s is not imported by main.js or its imports", name)
		}
	}
}

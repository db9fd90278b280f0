package main

import (
	"go/ast"
	"go/token"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// knowsOldLevels selects the code that may depend on a feature level up to that of release 1.7.0. All
// other code can assume that level, since a cluster accepts no change before.
var knowsOldLevels = patterns{
	// Log entries and stored data keep the rules and the format of their level.
	"store/record", "store/apply", "store/view", "store/apply/addresses", "store/storetest",
	"cluster/config/replicated/stored.go", "nameserver/access/dormant.go",
	// Members are changed at any level, so that a dead one can be removed.
	"cluster/consensus/internal/batch/pending_entries.go",
	"cluster/consensus/binding.go", "cluster/consensus/member_table.go",
	// The leader raises the level from any earlier one, and trims entries of old levels from the log.
	"cluster/consensus/feature_level.go", "cluster/consensus/clusterinfo/status.go",
}

// oldLevelNames returns the constants of package record for the feature levels 1 to 15.
func oldLevelNames(t *testing.T) map[string]bool {
	source, err := os.ReadFile("../../store/record/levels.go")
	require.NoError(t, err)

	names := map[string]bool{}
	declaration := regexp.MustCompile(`(?m)^\t(\w+) = (?:Level)?(?:[1-9]|1[0-5])$`)
	for _, match := range declaration.FindAllSubmatch(source, -1) {
		names[string(match[1])] = true
	}
	require.True(t, names["Level15"] && names["OwnerLevel"], "the declarations have another form")
	return names
}

func TestLintOldLevelsStayInTheStore(t *testing.T) {
	lintOnly(t)
	isOld := oldLevelNames(t)

	inspectProduct(t, func(at token.Position, n ast.Node) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok || !isOld[selector.Sel.Name] {
			return
		}
		if !knowsOldLevels.has(strings.TrimPrefix(at.Filename, "../../")) {
			t.Errorf("%v: every cluster that accepts changes has %s; delete the branch for lower levels", at, selector.Sel.Name)
		}
	})
}

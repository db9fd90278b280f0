// Package plantest is the former location of cluster/takeover/plan/plantest.
//
// Deprecated: Use cluster/takeover/plan/plantest.
package plantest

import (
	"testing"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/plan/plantest"
)

// Write calls plantest.Write.
func Write(t testing.TB, files map[string]string) string {
	t.Helper()
	return plantest.Write(t, files)
}

// Text calls plantest.Text.
func Text(p *plan.Plan, err error, dir string) string { return plantest.Text(p, err, dir) }

// Check calls plantest.Check.
func Check(t *testing.T, p *plan.Plan) {
	t.Helper()
	plantest.Check(t, p)
}

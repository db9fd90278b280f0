// Package plantest helps to test configuration readers.
package plantest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Write creates files in a temporary directory and returns its path, which also replaces DIR in
// their content.
func Write(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Text formats err, or a plan: zones with their files, settings and rules, then remarks with their
// line numbers. "~" marks a difference, "!" something that is not imported. dir is replaced by DIR.
func Text(p *plan.Plan, err error, dir string) string {
	var b strings.Builder
	if err != nil {
		fmt.Fprintf(&b, "ERROR %v", err)
		p = &plan.Plan{}
	}

	for _, z := range p.Zones {
		words := append([]string{z.Apex.String(), filepath.Base(z.File)}, z.Settings...)
		if z.Keys != nil {
			words = append(words, "dnssec="+cmp.Or(z.DNSSEC, "on"))
		}
		fmt.Fprintln(&b, strings.Join(words, " "))

		for _, op := range z.Annotations {
			fmt.Fprintf(&b, "  note %s %s", op.Name, zonefile.TypeString(op.Type))
			comments, _ := record.DecodeComments(op.Data[0])
			for _, c := range comments {
				fmt.Fprintf(&b, " %q by %q at %d", c.Text, c.Account, c.Time)
			}
			for _, data := range op.Data[1:] {
				fmt.Fprintf(&b, " disabled %d %s", op.TTL, zonefile.FormatRData(op.Type, data))
			}
			fmt.Fprintln(&b)
		}

		for _, in := range z.InViews {
			fmt.Fprintf(&b, "  @%s %s\n", in.View, filepath.Base(in.Zone.File))
		}
		for _, r := range z.Rules {
			r.Zone = z.Apex
			fmt.Fprintf(&b, "  %s\n", strings.TrimPrefix(audit.RuleText(&r), "--zone "+z.Apex.String()+" "))
		}
	}

	for _, v := range p.Views {
		fmt.Fprintln(&b, strings.Join(append([]string{"view", v.Name, fmt.Sprint(v.Prefixes)}, v.Clients()[len(v.Prefixes):]...), " "))
	}
	for _, r := range p.Remarks {
		mark := "~"
		if r.Lost {
			mark = "!"
		}
		fmt.Fprintf(&b, "%s%d %s\n", mark, r.At.Line, r.What)
	}
	return strings.ReplaceAll(b.String(), dir, "DIR")
}

// Check verifies that all settings and rules of a plan are valid.
func Check(t *testing.T, p *plan.Plan) {
	t.Helper()
	for _, z := range p.Zones {
		if _, err := zoneconfig.ParseSettings(z.Apex, z.Settings); err != nil {
			t.Errorf("zone %s: %v", z.Apex, err)
		}
		for _, r := range z.Rules {
			r.Zone = z.Apex
			if err := r.Check(); err != nil {
				t.Errorf("zone %s: %v", z.Apex, err)
			}
		}
	}
}

package zones_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// The pages of `zone list` add up to the complete list.
func TestZoneListPagination(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	for i := range 7 {
		Run(t, c, "zone", "create", fmt.Sprintf("z%d.test", i))
	}
	all := Run(t, c, "zone", "list")
	pages := ""
	after := []string{}
	for {
		page := Run(t, c, append([]string{"zone", "list", "--limit", "3"}, after...)...)
		if page == "" {
			break
		}
		pages += page
		lines := strings.Split(strings.TrimSpace(page), "\n")
		if len(lines) > 3 {
			t.Fatalf("more than three zones on a page:\n%s", page)
		}
		zone, _, _ := strings.Cut(lines[len(lines)-1], "\t")
		after = []string{"--after", zone}
	}
	if pages != all || strings.Count(all, "\n") < 7 {
		t.Errorf("the pages contain\n%s\nwant\n%s", pages, all)
	}
	if out, err := c.Run("zone", "list", "--limit", "0"); err == nil || !strings.Contains(out, "at least 1") {
		t.Errorf("--limit 0: %v, %s", err, out)
	}
}

package zones_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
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
		require.LessOrEqual(t, len(lines), 3, "more than three zones on a page:\n%s", page)

		zone, _, _ := strings.Cut(lines[len(lines)-1], "\t")
		after = []string{"--after", zone}
	}

	assert.Equal(t, all, pages)
	assert.GreaterOrEqual(t, strings.Count(all, "\n"), 7, all)

	out, err := c.Run("zone", "list", "--limit", "0")
	require.Error(t, err, out)
	assert.Contains(t, out, "at least 1")
}

// manyZones exceeds the number of zones that health names for any problem.
const manyZones = 25

// A follower lists all zones with a problem, although health names only the first.
func TestZoneListHasAllZonesWithProblem(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	for i := range manyZones {
		RunEider(t, c, "zone", "create", fmt.Sprintf("secondary%d.test", i), "primaries=127.0.0.1@1")
		RunEider(t, c, "zone", "create", fmt.Sprintf("incomplete%d.test", i))
	}

	follower := SocketOption(FollowerOf(t, c))
	prefixes := map[string]string{"transfer_failed": "secondary", "zone_expired": "secondary", "zone_incomplete": "incomplete"}
	for code, prefix := range prefixes {
		var out string
		err := eidertest.Until("all zones with "+code, func() bool {
			out, _ = c.Run("zone", "list", "--problem", code, follower)
			return strings.Count("\n"+out, "\n"+prefix) == manyZones && strings.Count(out, "\n") == manyZones
		})
		assert.NoError(t, err, "%v; want the %d zones %s*, got\n%s", err, manyZones, prefix, out)
	}
}

// The parent lacks a DS record until it is confirmed.
func TestPendingDSEndsWithConfirmation(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 1)
	for _, zone := range []string{"a.example", "b.example"} {
		const text = "$TTL 1\n@ SOA ns.example.net. h 1 3600 900 604800 1\n@ NS ns.example.net.\n"
		file := WriteFile(t, filepath.Join(c.Dir, zone+".zone"), text)
		Run(t, c, "zone", "load", file)
		Run(t, c, "zone", "set", zone, "parent=off", "dnssec=on,propagation=1s")
	}

	pending := func() string { return Run(t, c, "dnssec", "ds", "--pending") }
	WaitOutput(t, "a.example. IN DS", pending)
	WaitOutput(t, "b.example. IN DS", pending)

	tag := strings.Fields(Run(t, c, "dnssec", "ds", "--pending", "a.example"))[3]
	Run(t, c, "dnssec", "ds-seen", "a.example", tag)
	out := pending()
	assert.NotContains(t, out, "a.example. IN")
	assert.Contains(t, out, "b.example. IN DS")
	WantTexts(t, RunShell(t, c, "eider zone list --signed | grep example | eider dnssec ds -"), "a.example. IN DS "+tag, "b.example. IN DS")
}

// A filter shows a restricted caller no further zones, and nothing about their health.
func TestZoneFiltersOfRestrictedCaller(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "other.test")
	token := APIToken(t, c, "customer", "rules")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--allow", "update", "--token", "customer")

	api := APIClient{T: t, Node: c.Nodes[0], Token: token}
	status, body, _ := api.Do("GET", "/eider/v1/zones?role=primary", "")
	assert.Equal(t, http.StatusOK, status, body)
	assert.Contains(t, body, "zone.test")
	assert.NotContains(t, body, "other.test")

	RunAPISteps(t, c, token, []APIStep{
		{
			Rule:   "no zone passes",
			Method: "GET",
			Path:   "/eider/v1/zones?role=secondary",
			Body:   "",
			Status: http.StatusOK,
			Want:   `"zones":[]`,
		},
		{
			Rule:   "problems are hidden",
			Method: "GET",
			Path:   "/eider/v1/zones?problem=zone_incomplete",
			Body:   "",
			Status: http.StatusForbidden,
			Want:   "role read",
		},
	})
}

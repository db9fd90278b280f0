package alerts

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
)

// zoneProblems has the members of a complete status, for each way in which zones get a problem. LIST
// stands for one entry for each zone, and TOTAL for their number.
var zoneProblems = []zoneProblem{
	{"pool_down", `"unhealthy_pools":LIST,"unhealthy_pool_count":TOTAL`},
	{"alias_unresolved", `"alias_errors":LIST,"aliases_failed":TOTAL`},
	{"addresses_outdated", `"outdated_addresses":LIST,"outdated_names":TOTAL`},
	{"transfer_failed", `"pull_errors":LIST,"zones_not_pulled":TOTAL`},
	{"primary_keys_differ", `"key_differences":LIST,"zones_with_other_keys":TOTAL`},
	{"zone_incompatible", `"unfit":LIST,"zones_unfit":TOTAL`},
	{"ptr_outdated", `"reverse_errors":LIST,"reverse_failed":TOTAL`},
	{"writer_conflict", `"conflicts":LIST,"conflict_counts":{"key:a.":TOTAL}`},
	{"former_name_server", `"former_servers":LIST`},
	{"moved_name_server", `"moved_servers":LIST`},
	{"secondary_behind", `"secondaries_behind":LIST`},
	{"dnssec_invalid", `"zone_faults":LIST`},
	{"dnssec_version_refused", `"zone_faults":LIST`},
	{"dnssec_invalid", `"zone_findings":{"first":LIST}`},
	{"signatures_expiring", `"zone_findings":{"first":LIST}`},
	{"child_zone_bogus", `"zone_findings":{"first":LIST}`},
	{"secondary_incomplete", `"conditions":{"secondary_findings":LIST}`},
	{"catalog_held", `"conditions":{"secondary_findings":LIST}`},
	{"serial_reused", `"conditions":{"secondary_findings":LIST}`},
	{"zone_expired", `"zones_not_pulled":1,"pull_errors":[{}],` + condition("expired", `"expired_zones":TOTAL,`)},
	{"zone_expired", condition("empty", `"empty_primaries":TOTAL,`)},
	{"pool_last_group", condition("standby", `"pools_in_last_group":TOTAL,`)},
	{"checks_disagree", condition("disputed", `"disputed_checks":TOTAL,`)},
	{"catalog_blocked", condition("catalogs", `"blocked_catalogs":TOTAL,`)},
	{"leases_overdue", condition("leases", `"overdue_leases":TOTAL,`)},
	{"wrong_ds", condition("wrong_ds", `"wrong_ds":TOTAL,`)},
	{"delegation_wrong", condition("wrong_delegation", "")},
	{"signatures_expiring", condition("expiring", `"signatures_expire":"2000-01-01T00:00:00Z",`)},
	{"signatures_expiring", condition("refused", "")},
	{"pool_unchecked", condition("unprobed", "")},
	{"restore_unfinished", condition("unfinished", "")},
	{"ds_seen_revoked", condition("revoked_ds", "")},
	{"rollover_waiting", condition("waiting", `"rollover_wait_seconds":1000000,`)},
}

type zoneProblem struct{ code, members string }

func condition(list, count string) string {
	return fmt.Sprintf(`"conditions":{%s"affected":{%q:{"first":LIST,"total":TOTAL}}}`, count, list)
}

func numberedZones(count int) (zones []string) {
	for i := range count {
		zones = append(zones, fmt.Sprintf("m%d.test.", i))
	}
	return zones
}

// statusWith returns the complete status of a leader at which zones have the problem.
func (p zoneProblem) statusWith(t *testing.T, zones []string) monitor.NodeStatus {
	entry := fmt.Sprintf(`{"code":%q,"severity":%q,"refused":%t,"writer":"key:a.",`+
		`"zone":"ZONE","name":"ZONE","target":"ZONE","secondary":"ZONE"}`,
		p.code, monitor.Codes()[p.code], p.code == "dnssec_version_refused")
	var entries []string
	for _, zone := range zones {
		entries = append(entries, strings.ReplaceAll(entry, "ZONE", zone))
	}

	members := strings.NewReplacer("LIST", "["+strings.Join(entries, ",")+"]", "TOTAL", fmt.Sprint(len(zones))).Replace(p.members)
	st, err := monitor.DecodeReport([]byte(`{"id":"ns1","role":"leader","leader":"ns1","voter":true,"voters":1,` + members + "}"))
	require.NoError(t, err)
	return st
}

func polledStatus(complete monitor.NodeStatus) monitor.ClusterStatus {
	return monitor.ClusterStatus{Responder: complete.ID, Nodes: []monitor.NodeStatus{monitor.Shorten(complete)}}
}

// observer passes the status of a node through a tracker and a delivery.
type observer struct {
	tracker  tracker
	delivery delivery
	now      time.Time
}

// watch returns the beginnings and ends that a lasting status causes. Requests for the complete status return failure.
func (o *observer) watch(complete monitor.NodeStatus, failure error) (begun, ended []monitor.Problem) {
	h := HealthOf(polledStatus(complete), "conditions", func(_ string, codes []string) (monitor.NodeStatus, error) {
		return monitor.Shorten(complete, codes...), failure
	})

	for range 3 {
		o.now = o.now.Add(warningDelay)
		o.tracker.observe(h, o.now)
		if m, isDue := o.delivery.nextMessage(o.tracker.open(), true, o.now); isDue {
			o.delivery.begin(&m)
			o.delivery.finish(&m, nil, o.now)
			begun = append(begun, m.begun...)
			ended = append(ended, m.ended...)
		}
	}
	return begun, ended
}

func TestOneZoneAmongManyHasOneBeginningAndOneEnd(t *testing.T) {
	t.Parallel()
	const further = "further.test."
	isFurther := func(list []monitor.Problem) bool {
		return len(list) == 1 && strings.HasSuffix(list[0].Subject, further)
	}

	for _, p := range zoneProblems {
		t.Run(p.code, func(t *testing.T) {
			o := observer{delivery: delivery{Reported: map[string]monitor.Problem{}}}
			hundred := p.statusWith(t, numberedZones(100))
			begun, _ := o.watch(hundred, nil)
			begun = slices.DeleteFunc(begun, func(problem monitor.Problem) bool { return problem.Code != p.code })
			require.Len(t, begun, 100, "%d problems have begun, want 100", len(begun))

			for _, position := range []int{0, 100} {
				more := p.statusWith(t, slices.Insert(numberedZones(100), position, further))
				begun, ended := o.watch(more, nil)
				assert.True(t, isFurther(begun), "with a further zone at %d, %v began", position, begun)
				assert.Empty(t, ended, "with a further zone at %d", position)
				begun, ended = o.watch(more, errors.New("an older release"))
				assert.Zero(t, len(begun)+len(ended), "without a complete status, %v began and %v ended", begun, ended)
				begun, ended = o.watch(hundred, nil)
				assert.Empty(t, begun, "without the zone at %d", position)
				assert.True(t, isFurther(ended), "without the zone at %d, %v ended", position, ended)
			}
		})
	}
}

func TestPolledStatusCountsZonesWithoutGrowing(t *testing.T) {
	t.Parallel()
	for _, p := range zoneProblems {
		var sizes []int
		for _, zones := range []int{200, 999} { // their counts have the same number of digits
			st := polledStatus(p.statusWith(t, numberedZones(zones)))
			text, err := json.Marshal(st)
			require.NoError(t, err)
			sizes = append(sizes, len(text))

			counted := 0
			for _, listed := range monitor.Problems(st, time.Now()) {
				if listed.Code == p.code {
					counted += max(1, listed.Omitted)
				}
			}
			assert.Equal(t, zones, counted, "%s: health counts %d zones, want %d", p.code, counted, zones)
		}
		assert.Equal(t, sizes[1], sizes[0], "%s: the status grows from %d to %d bytes", p.code, sizes[0], sizes[1])
	}
}

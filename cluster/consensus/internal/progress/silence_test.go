package progress

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestPermitExpiresOrIsRevoked(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	var permit Permit
	assert.False(t, permit.IsValid(now), "it was never given")

	permit.Set(now, true)
	assert.True(t, permit.IsValid(now.Add(2*time.Second)), "one target is lost")
	assert.False(t, permit.IsValid(now.Add(3*time.Second)), "the leader is gone")

	permit.Set(now, false)
	assert.False(t, permit.IsValid(now), "it was revoked")
}

func TestSilenceNeedsASubstitute(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	earlier := now.Add(-ReportValidity)
	voter := Follower{ID: "voter", IsVoter: true, ReportedAt: now}
	stuck := Follower{ID: "stuck", IsOutdated: true, ReportedAt: now}
	current := Report{IsCurrent: true}
	blind := Report{CannotQueryLeader: true}

	for _, tt := range []struct {
		rule  string
		other Follower
		want  string
	}{
		{"the only non-voter", Follower{IsVoter: true}, "other stuck voter"},
		{"another non-voter serves no DNS", Follower{NoDNS: true}, "other stuck voter"},
		{"another non-voter is up to date", Follower{Report: current, ReportedAt: now}, "stuck voter"},
		{"it is stuck, too", Follower{Report: stuck.Report, ReportedAt: now}, "voter"},
		{"it is down", Follower{Report: current, ReportedAt: earlier}, "voter"},
		{"it has never responded", Follower{}, "voter"},
		{"its port is unreachable", Follower{Report: current, ReportedAt: now, PortFailed: true}, "voter"},
		{"the port of the leader is unreachable", Follower{IsVoter: true, Report: blind, ReportedAt: now}, ""},
		{"the node that said so is down", Follower{IsVoter: true, Report: blind, ReportedAt: earlier}, "other stuck voter"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			tt.other.ID = "other"

			permitted := Permitted(now, []Follower{voter, stuck, tt.other})

			assert.Equal(t, tt.want, strings.Join(slices.Sorted(maps.Keys(permitted)), " "))
		})
	}
}

package catalog

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// follow makes the catalog list the members from first to last, and applies the changes.
func (x *fixture) follow(serial, first, last int) {
	lines := []string{version}
	for i := first; i <= last; i++ {
		lines = append(lines, fmt.Sprintf("m%d.zones.cat. 0 PTR m%d.test.", i, i))
	}

	x.list("cat.", serial, lines...)
	x.settle()
}

func (x *fixture) status() Status {
	status, _ := x.follower.Status(record.MustName("cat."))
	return status
}

// newHeldFixture returns a catalog whose serial 2 has dropped the first 11 of 30 members.
func newHeldFixture(t *testing.T) *fixture {
	x := newFixture(t, "cat.")
	x.follow(1, 1, 30)
	x.follow(2, 12, 30)
	require.True(t, x.status().Held)
	return x
}

func TestRemovalsStayHeldWhenOneZoneIsDetached(t *testing.T) {
	x := newHeldFixture(t)

	x.Must(record.DeleteZoneSettingOp(record.MustName("m1.test."), record.ZoneOrigin))

	assert.True(t, x.status().Held)
}

func TestRemovalsStayHeldWhenSomeMembersReturn(t *testing.T) {
	x := newHeldFixture(t)

	x.follow(3, 10, 30)

	assert.Equal(t, 30, x.status().Zones)
}

func TestHoldEndsWhenAllMembersReturn(t *testing.T) {
	x := newHeldFixture(t)

	x.follow(3, 1, 30)
	x.follow(4, 2, 30)

	assert.Equal(t, 29, x.status().Zones)
}

func TestUsedConfirmationIsRemoved(t *testing.T) {
	x := newHeldFixture(t)

	x.Must(confirmFor(t, "cat.", 2))
	x.settle()

	view := x.View()
	defer view.Close()
	assert.Equal(t, 19, x.status().Zones)
	assert.Nil(t, view.ZoneSetting(record.MustName("cat."), record.ZoneConfirmed))
}

func TestStatusCountsMembersThatWaitForTheConfirmation(t *testing.T) {
	x := newHeldFixture(t)

	x.follow(3, 12, 112)

	assert.Equal(t, 109, x.status().Zones)
	assert.Equal(t, 3, x.status().Create)
}

func TestResetKeepsTheOperatorsSettings(t *testing.T) {
	member := record.MustName("m1.test.")
	x := newFixture(t, "cat.")
	x.follow(1, 1, 1)
	x.Must(record.SetZoneSettingOp(member, record.ZoneFeed, []byte(record.FeedOff)))

	x.list("cat.", 2, version, "new.zones.cat. 0 PTR m1.test.")
	x.settle()

	view := x.View()
	defer view.Close()
	assert.Equal(t, "m1.test.=cat.new", x.zones())
	assert.Equal(t, []byte(record.FeedOff), view.ZoneSetting(member, record.ZoneFeed))
}

func TestStatusNamesTheGuardThatRefusesARemoval(t *testing.T) {
	x := newFixture(t, "cat.")
	x.follow(1, 1, 2)
	x.Must(record.SetZoneSettingOp(record.MustName("m1.test."), record.ZoneGuard, (&record.Guard{Removals: 30}).Encode()))

	x.follow(2, 2, 2)

	assert.Regexp(t, `^m1\.test\.: .*guard`, x.status().Refusal)
	assert.Equal(t, 1, x.follower.Stats().Refused)
}

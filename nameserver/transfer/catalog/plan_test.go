package catalog

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// follow makes the catalog list the members from first to last, and applies the changes.
func (f *fixture) follow(serial, first, last int) {
	lines := []string{version}
	for i := first; i <= last; i++ {
		lines = append(lines, fmt.Sprintf("m%d.zones.cat. 0 PTR m%d.test.", i, i))
	}

	f.list("cat.", serial, lines...)
	f.settle()
}

func (f *fixture) status() Status {
	status, _ := f.follower.Status(record.MustName("cat."))
	return status
}

// newHeldFixture returns a catalog whose serial 2 has dropped the first 11 of 30 members.
func newHeldFixture(t *testing.T) *fixture {
	f := newFixture(t, "cat.")
	f.follow(1, 1, 30)
	f.follow(2, 12, 30)
	require.True(t, f.status().Held)
	return f
}

func TestRemovalsStayHeldWhenOneZoneIsDetached(t *testing.T) {
	f := newHeldFixture(t)

	f.Must(record.DeleteZoneSettingOp(record.MustName("m1.test."), record.ZoneOrigin))

	assert.True(t, f.status().Held)
}

func TestRemovalsStayHeldWhenSomeMembersReturn(t *testing.T) {
	f := newHeldFixture(t)

	f.follow(3, 10, 30)

	assert.Equal(t, 30, f.status().Zones)
}

func TestHoldEndsWhenAllMembersReturn(t *testing.T) {
	f := newHeldFixture(t)

	f.follow(3, 1, 30)
	f.follow(4, 2, 30)

	assert.Equal(t, 29, f.status().Zones)
}

func TestUsedConfirmationIsRemoved(t *testing.T) {
	f := newHeldFixture(t)

	f.Must(confirmFor(t, "cat.", 2))
	f.settle()

	view := f.View()
	defer view.Close()
	assert.Equal(t, 19, f.status().Zones)
	assert.Nil(t, view.ZoneSetting(record.MustName("cat."), record.ZoneConfirmed))
}

func TestStatusCountsMembersThatWaitForTheConfirmation(t *testing.T) {
	f := newHeldFixture(t)

	f.follow(3, 12, 112)

	assert.Equal(t, 109, f.status().Zones)
	assert.Equal(t, 3, f.status().Create)
}

func TestResetKeepsTheOperatorsSettings(t *testing.T) {
	member := record.MustName("m1.test.")
	f := newFixture(t, "cat.")
	f.follow(1, 1, 1)
	f.Must(record.SetZoneSettingOp(member, record.ZoneFeed, []byte(record.FeedOff)))

	f.list("cat.", 2, version, "new.zones.cat. 0 PTR m1.test.")
	f.settle()

	view := f.View()
	defer view.Close()
	assert.Equal(t, "m1.test.=cat.new", f.zones())
	assert.Equal(t, []byte(record.FeedOff), view.ZoneSetting(member, record.ZoneFeed))
}

func TestStatusNamesTheGuardThatRefusesARemoval(t *testing.T) {
	f := newFixture(t, "cat.")
	f.follow(1, 1, 2)
	f.Must(record.SetZoneSettingOp(record.MustName("m1.test."), record.ZoneGuard, (&record.Guard{Removals: 30}).Encode()))

	f.follow(2, 2, 2)

	assert.Regexp(t, `^m1\.test\.: .*guard`, f.status().Refusal)
	assert.Equal(t, 1, f.follower.Stats().Refused)
}

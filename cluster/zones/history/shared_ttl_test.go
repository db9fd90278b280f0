package history_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

const short1, short2 = "www 5 A 192.0.2.1", "www 5 A 192.0.2.2"

func TestServedAndDisabledRecordsHaveOneTTL(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		changes []string
		want    string
	}{
		{"a served record sets it", []string{"disable " + a1, "add " + short2}, "www 5 192.0.2.1 disabled, www 5 192.0.2.2"},
		{"a disabled record does not", []string{"add " + a1, "disable " + short2}, "www 60 192.0.2.1, www 60 192.0.2.2 disabled"},
		{
			"it outlives the served records",
			[]string{"disable " + a1, "add " + short2, "remove " + short2 + "; comment www a"},
			"#a, www 5 192.0.2.1 disabled",
		},
	} {
		z := newSharedZone(t)
		z.run(tt.changes...)
		assert.Equal(t, tt.want, z.content(), tt.rule)
	}
}

func TestOwnerProtectsTTLOfDisabledRRset(t *testing.T) {
	const want = "www 5 192.0.2.1 git disabled"
	z := newSharedZone(t)
	z.run("disable " + a1 + "; owner=git")
	serial := z.history()[0].To
	z.run("add x 60 TXT x", "disable "+short1+"; owner=git")
	change := z.history()[0].Change

	assert.Equal(t, record.Refused, z.apply(z.change("disable "+a2)).Status, "another disabled record")

	_, err := z.undo(change, "")
	assert.Error(t, err, "an undo")

	plan, err := z.rollback(serial, "")
	require.NoError(t, err)
	assert.Equal(t, 1, plan.OtherOwners)
	assert.Equal(t, want, z.content())
}

func TestLaterTTLIsAConflictAlsoAfterDisabling(t *testing.T) {
	z := newSharedZone(t)
	z.run("add www 300 A 192.0.2.1", "add x 60 TXT x; set "+a1)
	change := z.history()[0].Change
	z.run("set "+short1, "disable "+short1)

	plan, err := z.undo(change, "")

	require.NoError(t, err)
	assert.Len(t, plan.NotUndone, 1)
	assert.Equal(t, "www 5 192.0.2.1 disabled", z.content())
}

func TestLimitedWriterIsToldThatItsTTLIsIgnored(t *testing.T) {
	for _, other := range []string{"add " + a2, "disable " + a2} {
		z := newSharedZone(t)
		z.run("add "+a1+"; limited", other)
		assert.Contains(t, z.apply(z.change("set "+short1+"; limited")).Reason, "keeps its TTL of 60", other)
	}
}

func TestRollbackRestoresLongerLeaseOfRecordThatWasAddedAgain(t *testing.T) {
	z := newSharedZone(t)
	z.run("add " + a1 + "; lease=999")
	serial := z.history()[0].To
	z.run("remove "+a1, "add "+a1+"; lease=5")
	_, err := z.rollback(serial, "")
	require.NoError(t, err)
	z.run("wait")
	z.apply(z.change("expire www"))
	assert.Equal(t, www1+" leased", z.content())
}

func TestUndoRestoresNoTTLOfAnUndoneChange(t *testing.T) {
	const long2, short3 = "www 86400 A 192.0.2.2", "www 5 A 192.0.2.3"
	for _, changes := range [][]string{
		{"add " + long2, "remove " + a1},
		{"remove " + a1, "add " + long2},
		{"add " + long2, "add " + short3},
		{"add " + long2, "add www 86400 A 192.0.2.3"},
		{"remove " + a1, "add " + long2, "add " + short3},
	} {
		z := newSharedZone(t)
		z.run("add " + a1)
		var numbers []uint64
		for _, c := range changes {
			z.run(c)
			numbers = append(numbers, z.history()[0].Change)
		}
		for _, number := range numbers { // oldest first
			plan, err := z.undo(number, "")
			require.NoError(t, err, "%q", changes)
			assert.Empty(t, plan.NotUndone, "%q", changes)
		}
		assert.Equal(t, www1, z.content(), "%q", changes)
	}
}

func TestShortenedLeaseIsRestored(t *testing.T) {
	for _, rollback := range []bool{false, true} {
		z := newSharedZone(t)
		z.run("add " + a1 + "; lease=999")
		want := z.content()
		serial := z.history()[0].To
		z.run("add "+a2, "add "+a1+"; lease=5")
		z.run("remove " + a2)
		var err error
		if rollback {
			_, err = z.rollback(serial, "")
		} else {
			_, err = z.undo(z.history()[1].Change, "")
		}
		z.run("wait")
		z.apply(z.change("expire www"))
		require.NoError(t, err, "rollback %t", rollback)
		assert.Equal(t, want, z.content(), "rollback %t", rollback)
	}
}

func TestRecordThatWasAddedAgainIsAConflict(t *testing.T) {
	z := newSharedZone(t)
	var numbers []uint64
	for _, c := range []string{"add " + a1, "remove " + a1, "add " + a1} {
		z.run(c)
		numbers = append(numbers, z.history()[0].Change)
	}
	_, err := z.undo(numbers[0], "")
	require.Error(t, err, "the later record was removed")
	require.Equal(t, www1, z.content(), "the later record was removed")
	for _, number := range slices.Backward(numbers) {
		_, err := z.undo(number, "")
		require.NoError(t, err, "in reverse order")
	}
	assert.Empty(t, z.content(), "in reverse order")
}

func TestUndoRestoresCommentsThatWentWithALease(t *testing.T) {
	z := newSharedZone(t)
	z.run("add " + a1 + "; comment www a")
	z.run("set " + a2 + "; lease=5")
	change := z.history()[0].Change
	z.run("wait")
	z.apply(z.change("expire www"))
	z.run("add " + a3)
	_, err := z.undo(change, "")
	require.NoError(t, err, "undo")
	assert.Equal(t, "#a, "+www1+", "+www3, z.content(), "undo")
}

func TestRecordThatIsBackWithOtherAttributesIsReported(t *testing.T) {
	for options, want := range map[string]int{"": 0, "; lease=5": 1, "; owner=git": 1} {
		z := newSharedZone(t)
		z.run("add "+a1, "set "+a2)
		change := z.history()[0].Change
		z.run("add " + a1 + options)

		plan, err := z.undo(change, "")

		require.NoError(t, err, "%q", options)
		assert.Len(t, plan.NotUndone, want, "%q", options)
		assert.NotContains(t, z.content(), www2, "%q", options)
	}
}

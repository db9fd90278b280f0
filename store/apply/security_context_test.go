package apply_test

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// contextTable stores contexts at a chosen time. Context n has the token n and the key name "n.".
type contextTable struct {
	*storetest.Store
	t   *testing.T
	now time.Time
}

func openContextTable(t *testing.T) *contextTable {
	return &contextTable{Store: storetest.New(t), t: t, now: time.Unix(1_800_000_000, 0)}
}

func contextName(n int) record.Name { return record.MustName(fmt.Sprintf("%d.", n)) }

// newContext returns context n of a principal. Later numbers have later tokens.
func (c *contextTable) newContext(principal, n int) *record.SecurityContext {
	context := &record.SecurityContext{TokenTime: c.now.UnixMicro() + int64(n), Expires: c.now.Add(time.Hour).Unix(), Sealed: []byte{1}}
	binary.BigEndian.PutUint64(context.Principal[:], uint64(principal))
	binary.BigEndian.PutUint64(context.Token[:], uint64(n))
	return context
}

// requireCause applies ops at the time c.now, and requires the cause of the result.
func (c *contextTable) requireCause(rule string, cause record.Cause, ops ...record.Op) {
	c.t.Helper()
	encoded, err := (&record.Change{Ops: ops}).AppendBinary(nil)
	require.NoError(c.t, err)

	entry := store.Entry{Index: c.Applied() + 1, Term: 1, Time: c.now.UnixNano(), Changes: [][]byte{encoded}}
	res := c.Store.Store.Apply([]store.Entry{entry})[0][0]
	require.Equal(c.t, cause, res.Cause, rule)
}

func (c *contextTable) has(n int) bool {
	_, exists := c.View().SecurityContext(contextName(n))
	return exists
}

func TestTokensAreAcceptedOnce(t *testing.T) {
	c := openContextTable(t)
	first := c.newContext(1, 0)

	c.requireCause("a new context", record.CauseNone, first.Op(contextName(0)))
	c.requireCause("a replay under another name", record.CauseExists, first.Op(contextName(-1)))
	c.requireCause("a valid context is not replaced", record.CauseYXDomain, c.newContext(2, 1).Op(contextName(0)))

	// A principal with too many contexts loses its oldest one.
	c.requireCause("another principal", record.CauseNone, c.newContext(2, -2).Op(contextName(-2)))
	for n := 1; n <= record.MaxPrincipalContexts; n++ {
		c.requireCause("further contexts", record.CauseNone, c.newContext(1, n).Op(contextName(n)))
	}
	assert.False(t, c.has(0), "the oldest context")
	assert.True(t, c.has(1), "the second oldest context")
	assert.True(t, c.has(-2), "the context of another principal")
	c.requireCause("a replay of the dropped context", record.CauseSerial, first.Op(contextName(0)))

	snapshot := filepath.Join(t.TempDir(), "snapshot")
	snapshotTo(t, c.Store.Store, snapshot)
	_, err := store.Verify(snapshot)
	assert.NoError(t, err)

	// All contexts expire.
	c.now = c.now.Add(record.MaxContextLifetime + record.MaxTokenSkew + time.Second)
	c.requireCause("a replay after the expiration", record.CauseSerial, first.Op(contextName(0)))
	c.requireCause("the name of an expired context", record.CauseNone, c.newContext(3, 0).Op(contextName(record.MaxPrincipalContexts)))
	assert.False(t, c.has(1), "an expired context was not dropped")
}

func TestContextTableIsBounded(t *testing.T) {
	c := openContextTable(t)
	for n := 0; n < record.MaxContexts; {
		var ops []record.Op
		for ; len(ops) < 1024; n++ {
			ops = append(ops, c.newContext(n, n).Op(contextName(n)))
		}
		c.requireCause("filling", record.CauseNone, ops...)
	}

	c.requireCause("the oldest token could be replayed", record.CauseRule, c.newContext(-1, -1).Op(contextName(-1)))

	c.now = c.now.Add(record.MaxTokenSkew + time.Second)
	c.requireCause("the oldest context is replaced", record.CauseNone, c.newContext(-1, -1).Op(contextName(-1)))
	assert.False(t, c.has(0), "the oldest context")
	assert.True(t, c.has(1), "the second oldest context")
}

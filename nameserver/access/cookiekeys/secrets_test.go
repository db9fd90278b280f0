package cookiekeys

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testCluster is a store that all nodes of a test share.
type testCluster struct {
	mu          sync.Mutex
	store       *storetest.Store
	proposed    atomic.Int32
	err         error
	beforeApply func() // called once before the next proposal is applied
}

func (c *testCluster) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	c.mu.Lock()
	f := c.beforeApply
	c.beforeApply = nil
	c.mu.Unlock()
	if f != nil {
		f()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return nil, c.err
	}
	c.proposed.Add(1)
	return c.store.Apply(changes...), nil
}

func (c *testCluster) setBeforeApply(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.beforeApply = f
}

func (c *testCluster) setting() []byte {
	v := c.store.View()
	defer v.Close()
	return bytes.Clone(v.Setting(record.SettingCookies))
}

// testNode is a Keeper with the keys it has published.
type testNode struct {
	*Keeper
	mu   sync.Mutex
	keys []Keys
}

func (n *testNode) lastKeys() Keys {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.keys) == 0 {
		return Keys{}
	}
	return n.keys[len(n.keys)-1]
}

func (n *testNode) publishCount() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.keys)
}

func open(t *testing.T, c *testCluster, leading func() bool) *testNode {
	t.Helper()
	n := &testNode{}
	n.Keeper = Open(Options{Proposer: c, Leading: leading, Setting: c.setting, Publish: func(k Keys) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.keys = append(n.keys, k)
	}})
	t.Cleanup(n.Close)
	return n
}

func always() bool { return true }
func never() bool  { return false }

// advance advances the fake clock and waits until all goroutines are idle.
func advance(d time.Duration) {
	time.Sleep(d) // uses the fake clock
	synctest.Wait()
}

func runTest(t *testing.T, f func(t *testing.T, c *testCluster)) {
	store := storetest.New(t) // its goroutines must be outside the bubble
	synctest.Test(t, func(t *testing.T) { f(t, &testCluster{store: store}) })
}

func TestLeaderCreatesAndRotatesKeys(t *testing.T) {
	runTest(t, func(t *testing.T, c *testCluster) {
		leader := open(t, c, always)
		follower := open(t, c, never)
		require.Zero(t, leader.lastKeys(), "keys before the first proposal")

		advance(3*pollInterval + time.Millisecond)
		first := leader.lastKeys()
		require.Zero(t, first.Previous, "first keys")
		require.NotZero(t, first.Current)
		require.NotZero(t, first.Next)
		require.NotEqual(t, first.Next, first.Current)
		assert.Equal(t, first, follower.lastKeys())

		advance(Period - 10*pollInterval)
		assert.Equal(t, first, leader.lastKeys(), "shortly before the end of the period")
		assert.EqualValues(t, 1, c.proposed.Load())

		advance(12 * pollInterval)
		second := leader.lastKeys()
		assert.Equal(t, first.Current, second.Previous, "second keys")
		assert.Equal(t, first.Next, second.Current)
		assert.NotEqual(t, first.Next, second.Next)
		assert.NotEqual(t, second.Current, second.Next)
		assert.NotZero(t, second.Next)
		assert.Equal(t, second, follower.lastKeys())
		assert.EqualValues(t, 2, c.proposed.Load())

		restarted := open(t, c, never)
		assert.Equal(t, second, restarted.lastKeys(), "a new node publishes the keys immediately")
	})
}

func TestConcurrentLeadersCreateOneKeySet(t *testing.T) {
	runTest(t, func(t *testing.T, c *testCluster) {
		a := open(t, c, always)
		b := open(t, c, always)
		c.setBeforeApply(func() { b.rotateIfDue() }) // both nodes have read an empty list of keys

		advance(3*pollInterval + time.Millisecond)

		assert.Equal(t, b.lastKeys(), a.lastKeys())
		assert.NotZero(t, a.lastKeys())
		assert.Equal(t, 1, a.publishCount())
		assert.Equal(t, 1, b.publishCount())
	})
}

func TestWithoutQuorum(t *testing.T) {
	runTest(t, func(t *testing.T, c *testCluster) {
		offline := errors.New("no quorum")
		c.err = offline
		n := open(t, c, always)
		advance(5 * pollInterval)
		assert.Equal(t, Keys{}, n.lastKeys(), "keys were published without a quorum")
		_, err := n.Rotate(t.Context())
		assert.ErrorIs(t, err, offline, "Rotate")
		c.mu.Lock()
		c.err = nil
		c.mu.Unlock()
		advance(2 * pollInterval)
		assert.NotEqual(t, Keys{}, n.lastKeys(), "no keys after the quorum was restored")
	})
}

func TestRotate(t *testing.T) {
	runTest(t, func(t *testing.T, c *testCluster) {
		n := open(t, c, never)
		other := open(t, c, never)
		res, err := n.Rotate(t.Context())
		require.NoError(t, err, "first rotation by hand")
		require.NotZero(t, res.Index, "first rotation by hand")
		first := n.lastKeys()
		c.setBeforeApply(func() {
			_, err := other.Rotate(t.Context())
			assert.NoError(t, err)
		})
		_, err = n.Rotate(t.Context())
		assert.NoError(t, err, "concurrent rotation")
		third := n.lastKeys()
		assert.Equal(t, first.Next, third.Previous, "two rotations")
		assert.NotEqual(t, other.lastKeys(), third, "two rotations")
		advance(2 * pollInterval)
		assert.Equal(t, other.lastKeys(), n.lastKeys(), "the other node did not follow")
	})
}

func TestRotationWithWrongClocks(t *testing.T) {
	runTest(t, func(t *testing.T, c *testCluster) {
		now := time.Now()
		keys := Keys{Current: Key{1}, Next: Key{2}}
		for _, tt := range []struct {
			at  time.Time
			due bool
		}{
			{now, false},
			{now.Add(-Period), true},
			{now.Add(-Period + time.Second), false},
			{now.Add(Period - time.Second), false},
			{now.Add(Period + time.Second), true},
		} {
			n := open(t, c, never)
			assert.Equal(t, tt.due, n.isDue(keys.encode(tt.at)))
		}
	})
}

// A setting with an unknown format is neither used nor replaced.
func TestUnknownFormatIsKept(t *testing.T) {
	runTest(t, func(t *testing.T, c *testCluster) {
		value := []byte{9, 9, 9}
		c.store.Must(record.Op{Kind: record.OpSetting, Type: record.SettingCookies, Data: [][]byte{value}})
		n := open(t, c, always)
		advance(3 * pollInterval)
		assert.Zero(t, n.lastKeys(), "the setting was used")
		assert.Equal(t, string(value), string(c.setting()), "the setting was replaced")
		_, err := n.Rotate(t.Context())
		assert.ErrorIs(t, err, errUnknownFormat, "Rotate")
	})
}

func FuzzDecode(f *testing.F) {
	k := Keys{Current: Key{1}}
	f.Add(k.encode(time.Unix(5, 0)))
	f.Fuzz(func(t *testing.T, b []byte) {
		k, at, err := decode(b)
		if err == nil {
			require.Equal(t, string(b), string(k.encode(at)))
		}
	})
}

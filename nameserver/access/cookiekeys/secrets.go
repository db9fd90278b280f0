// Package cookiekeys manages the keys for DNS Cookies that all nodes share (RFC 9018 section 5).
//
// The keys are a replicated setting, so any node accepts the cookies of the others, even while
// isolated and after a restart. The leader creates and rotates the keys: next becomes current, and
// current becomes previous. A new next key is published a whole period before its use, so that
// nodes accept each other's cookies although they learn of a rotation at different times. Random
// values are generated before the proposal. Each proposal requires that the setting is unchanged,
// so that two nodes that both consider themselves the leader cannot overwrite each other's keys.
//
// It must not depend on Raft, the store, or the format of cookies.
package cookiekeys

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// Period is the time for which a key is current. RFC 9018 section 5 recommends at most 25 hours
	// on average, and more than the lifetime of a cookie, which is one hour.
	Period = 24 * time.Hour
	// pollInterval is the interval at which the setting is read, since other nodes can change it.
	pollInterval = time.Second
	// proposeTimeout limits each proposal. The leader tries again after pollInterval.
	proposeTimeout = 5 * time.Second
)

// Key is a secret key.
type Key [16]byte

// Keys are the valid keys. New cookies use Current; cookies with any of the keys are accepted.
type Keys struct {
	Previous Key // zero before the first rotation
	Current  Key
	Next     Key
}

const (
	version   = 1
	valueSize = 1 + 8 + 3*len(Key{}) // version, time and keys
)

// errUnknownFormat: the setting was written by a newer release.
var errUnknownFormat = errors.New("the cookie secrets of the cluster have a format that this release does not support")

// encode returns the value of the setting. at is the time of the rotation.
func (k *Keys) encode(at time.Time) []byte {
	b := binary.BigEndian.AppendUint64([]byte{version}, uint64(at.Unix()))
	return append(append(append(b, k.Previous[:]...), k.Current[:]...), k.Next[:]...)
}

func decode(b []byte) (k Keys, at time.Time, err error) {
	if len(b) != valueSize || b[0] != version {
		return k, at, errUnknownFormat
	}
	at = time.Unix(int64(binary.BigEndian.Uint64(b[1:])), 0)
	for i, key := range [3]*Key{&k.Previous, &k.Current, &k.Next} {
		copy(key[:], b[9+i*len(key):])
	}
	return k, at, nil
}

// Proposer proposes changes to the cluster. *consensus.Node implements it.
type Proposer interface {
	Propose(ctx context.Context, changes []record.Change) ([]record.Result, error)
}

// Options are the dependencies of a Keeper. Only Now and Log are optional. The functions are called
// from any goroutine and must not block.
type Options struct {
	Proposer Proposer
	Leading  func() bool   // reports whether this node is the leader
	Setting  func() []byte // returns record.SettingCookies of the newest view, or nil; the value is not retained
	Publish  func(Keys)    // receives new keys; calls do not overlap

	Now func() time.Time // time.Now if nil
	Log *slog.Logger     // may be nil

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Keeper manages the keys of one node. It is safe for concurrent use.
type Keeper struct {
	o       Options
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu         sync.Mutex // guards the fields below and serializes calls of Publish
	published  string     // setting whose keys were published last
	unreadable string     // last setting with an unknown format
}

// New returns a Keeper that does no background work until Start.
func New(o Options) *Keeper {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	k := &Keeper{o: o}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	return k
}

// Start publishes the current keys, and then later ones. Call it at most once, before Close.
func (k *Keeper) Start() {
	k.publish()
	k.running.Go(k.run)
}

// Open publishes the current keys, and later ones until Close.
func Open(o Options) *Keeper {
	k := New(o)
	k.Start()
	return k
}

// Close stops the Keeper. A pending proposal is canceled, but may still be applied.
func (k *Keeper) Close() {
	k.cancel()
	k.running.Wait()
}

func (k *Keeper) run() {
	t := scheduling.NewTicker(pollInterval)
	defer t.Stop()
	job := k.o.Jobs.Add("rotating cookie secrets") // works on the leader, and partly each node
	defer job.End()
	for t.Wait(k.ctx) {
		job.Step()
		k.rotateIfDue()
	}
}

// rotateIfDue publishes new keys. On the leader, it also rotates them when they are due.
func (k *Keeper) rotateIfDue() {
	value := k.publish()
	if !k.o.Leading() || !k.isDue(value) {
		return
	}
	ctx, cancel := context.WithTimeout(k.ctx, proposeTimeout)
	defer cancel()
	switch res, err := k.propose(ctx, value); {
	case err != nil:
		k.o.Log.Debug("cookie secrets not rotated", slog.Any("err", err)) // repeats every second without a quorum
	case res.Status == record.OK:
		k.o.Log.Info("cookie secrets rotated", slog.Uint64("index", res.Index))
		k.publish()
	}
}

// Refresh publishes the current keys immediately. Nodes call it after replaying the log, before
// they answer queries.
func (k *Keeper) Refresh() { k.publish() }

// publish publishes the keys if they have changed, and returns the setting.
func (k *Keeper) publish() []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	value := k.o.Setting()
	if value == nil || string(value) == k.published || string(value) == k.unreadable {
		return value
	}
	keys, _, err := decode(value)
	if err != nil {
		k.unreadable = string(value)
		k.o.Log.Warn("cookie secrets not updated", slog.Any("err", err))
		return value
	}
	k.published = string(value)
	k.o.Publish(keys)
	return value
}

// isDue reports whether the keys are missing, or at least one period old. It also reports true if
// they are more than one period in the future because of a wrong clock.
func (k *Keeper) isDue(value []byte) bool {
	if value == nil {
		return true
	}
	_, at, err := decode(value)
	age := k.o.Now().Sub(at)
	return err == nil && (age >= Period || age <= -Period)
}

// propose proposes the keys that follow those in value.
func (k *Keeper) propose(ctx context.Context, value []byte) (record.Result, error) {
	pre := record.SettingIs(record.SettingCookies, value)
	var keys Keys
	if value == nil {
		keys.Current = randomKey()
	} else {
		old, _, err := decode(value)
		if err != nil {
			return record.Result{}, err
		}
		keys.Previous = old.Current
		keys.Current = old.Next
	}
	keys.Next = randomKey()
	results, err := k.o.Proposer.Propose(ctx, []record.Change{{
		Pre: []record.Precondition{pre},
		Ops: []record.Op{record.SetSettingOp(record.SettingCookies, keys.encode(k.o.Now()))},
	}})
	if err != nil || len(results) == 0 {
		return record.Result{}, err
	}
	return results[0], nil
}

func randomKey() (k Key) {
	_, _ = rand.Read(k[:]) // never fails
	return k
}

// Rotate rotates the keys now, on any node. When it returns, this node uses the new keys. Others
// follow within a second and accept both in the meantime. Three rotations replace all Keys.
func (k *Keeper) Rotate(ctx context.Context) (record.Result, error) {
	res, err := record.Retry(record.BasisSettings, func() (record.Result, error) { return k.propose(ctx, k.publish()) })
	switch {
	case err != nil:
		return res, fmt.Errorf("rotate the cookie secrets: %w", err)
	case res.LostRace(record.BasisSettings):
		return record.Result{}, errors.New("rotate the cookie secrets: too many concurrent rotations; check the keys before you try again")
	case res.Status != record.OK:
		return res, fmt.Errorf("rotate the cookie secrets: %v: %s", res.Status, res.Reason)
	}
	k.publish()
	return res, nil
}

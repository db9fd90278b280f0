package addressbook

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func listenersOf(text string) []netip.AddrPort { return ParseListeners(strings.Fields(text)) }

func TestPublicAddressesFollowFromTheConfiguration(t *testing.T) {
	ip := netip.MustParseAddr
	names := map[string][]netip.Addr{"ns1": {ip("2001:db8::1"), ip("192.0.2.1")}, "debian": {ip("127.0.1.1")}}
	for _, tt := range []struct{ rule, raft, listen, query, key, want string }{
		{"a listener", "10.0.0.5:1", "", "10.0.0.6:53", "", "[10.0.0.6:53] []"},
		{"the key wins", "10.0.0.5:1", "", ":53", "192.0.2.9:53", "[192.0.2.9:53] [10.0.0.5:53]"},
		{"a wildcard", "ns1:1", "", ":53", "", "[192.0.2.1:53 [2001:db8::1]:53] [10.0.0.5:53]"},
		{"an unknown name", "ns9:1", "", ":53", "", "[] [10.0.0.5:53]"},
		{"a name on loopback", "debian:1", "", ":53", "", "[10.0.0.5:53] []"},
		{"NAT", "192.0.2.1:1", "10.0.0.5:1", "10.0.0.5:53 [fd00::5]:53", "", "[192.0.2.1:53 [fd00::5]:53] [10.0.0.5:53]"},
		{"NAT with a wildcard", "192.0.2.1:1", ":1", "10.0.0.5:53", "", "[192.0.2.1:53] [10.0.0.5:53]"},
		{"a public listener is not translated", "192.0.2.1:1", ":1", "192.0.2.53:53", "", "[192.0.2.53:53] []"},
		{"the host has raft_loc", "10.0.0.5:1", ":1", "10.0.0.6:53", "", "[10.0.0.6:53] []"},
		{"a local proxy", "127.0.0.1:1", "10.0.0.5:1", "10.0.0.5:53", "", "[10.0.0.5:53] []"},
	} {
		h := Host{RaftLoc: tt.raft, RaftListen: tt.listen, Listeners: listenersOf(tt.query), Configured: listenersOf(tt.key)}
		h.Interfaces = []netip.Addr{ip("127.0.0.1"), ip("10.0.0.5")}
		h.Resolve(func(host string) []netip.Addr { return names[host] }, nil)
		a := h.Announcement("0")
		assert.Equal(t, tt.want, fmt.Sprint(a.Public, a.Other), tt.rule)
	}
}

// publicCluster is a cluster in virtual time. Node 0 leads, and nodes 0 to 2 vote.
type publicCluster struct {
	mu      sync.Mutex
	nodes   map[string]*Directory
	own     map[string]Announcement
	stored  Stored
	down    string // ID of a node that does not respond
	blocked string // ID of a node whose DNS port is closed
	sent    int
}

type publicMember struct {
	*publicCluster
	id string
}

func (c *publicCluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *publicCluster) change(f func()) {
	c.locked(f)
	time.Sleep(2 * maxRoundPause)
}

func (m publicMember) Role() (string, bool) { return "0", m.id < "3" }

func (m publicMember) Addresses() map[string]string {
	ids := map[string]string{m.id: ""}
	m.locked(func() {
		for id := range m.own {
			ids[id] = ""
		}
	})
	return ids
}

func (m publicMember) PublicAddrs() (s Stored) {
	m.locked(func() { s = m.stored })
	return s
}

func (m publicMember) StorePublicAddrs(_ context.Context, update func(Stored) Stored) error {
	if m.id == "0" {
		next := update(m.PublicAddrs())
		m.locked(func() { m.stored = next })
	}
	return nil
}

func (m publicMember) Send(_ context.Context, id string, request []byte) ([]byte, error) {
	isDown := false
	m.locked(func() {
		m.sent++
		isDown = m.down == id || m.down == m.id
	})
	if isDown {
		return nil, errors.New("down")
	}
	return m.nodes[id].HandleRequest(request)
}

func (c *publicCluster) start(t *testing.T, size int) {
	c.nodes = map[string]*Directory{}
	c.own = map[string]Announcement{}
	for i := range size {
		id := strconv.Itoa(i)
		c.own[id] = Announcement{ID: id, Public: listenersOf("10.0.0.1" + id + ":53")}
		c.nodes[id] = NewDirectory(id, nil, func() Cluster { return publicMember{c, id} })
		c.nodes[id].ports.query = func(_ context.Context, _ netip.AddrPort, a Announcement) error {
			c.mu.Lock()
			defer c.mu.Unlock()
			if a.ID == c.blocked {
				return errors.New("blocked")
			}
			return nil
		}
	}
	for id, d := range c.nodes {
		go d.Run(t.Context(), func(context.Context) (a Announcement) {
			c.locked(func() { a = c.own[id] })
			return a
		})
	}
	time.Sleep(2 * maxRoundPause)
}

func TestFormerPublicAddresses(t *testing.T) {
	set := func(c *publicCluster, id, public, other string) {
		c.own[id] = Announcement{ID: id, Public: listenersOf(public), Other: listenersOf(other)}
	}
	for _, tt := range []struct {
		rule, want string
		change     func(*publicCluster)
	}{
		{"a follower moves", "map[] map[10.0.0.11:1]", func(c *publicCluster) { set(c, "1", "10.0.1.1:53", "") }},
		{"the leader moves", "map[] map[10.0.0.10:0]", func(c *publicCluster) { set(c, "0", "10.0.1.1:53", "") }},
		{"a node stops serving", "map[] map[10.0.0.11:1]", func(c *publicCluster) { c.own["1"] = Announcement{ID: "1", NoDNS: true} }},
		{"a node leaves", "map[10.0.0.11:1] map[]", func(c *publicCluster) { delete(c.own, "1"); c.down = "1" }},
		{"a swap", "map[] map[]", func(c *publicCluster) { set(c, "1", "10.0.0.12:53", ""); set(c, "2", "10.0.0.11:53", "") }},
		{"it still answers there", "map[] map[]", func(c *publicCluster) { set(c, "1", "10.0.1.1:53", "10.0.0.11:53") }},
		{"its name does not resolve", "map[] map[]", func(c *publicCluster) { set(c, "1", "", "") }},
		{"a node is down", "map[] map[]", func(c *publicCluster) { c.down = "1" }},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := new(publicCluster)
			c.start(t, 3)
			c.change(func() { tt.change(c) })
			assert.Equal(t, tt.want, fmt.Sprint(c.nodes["2"].Former(nil)), tt.rule)
			is := c.nodes["0"].IsMemberAddress(listenersOf("10.0.0.11:53")[0])
			assert.NotEqual(t, strings.Contains(tt.want, "10.0.0.11"), is, "%s: 10.0.0.11 belongs to a member", tt.rule)
		})
	}
}

func TestOnlyPortsThatHaveAnsweredAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &publicCluster{blocked: "1"}
		c.start(t, 3)
		for _, step := range []struct{ rule, blocked, down, want string }{
			{rule: "it has never answered", blocked: "1", want: "map[]"},
			{rule: "it answers", blocked: "", want: "map[]"},
			{rule: "it no longer answers", blocked: "1", want: "map[1:[10.0.0.11:53]]"},
			{rule: "the node is down", blocked: "1", down: "1", want: "map[]"},
			{rule: "it returns behind a firewall", blocked: "1", want: "map[1:[10.0.0.11:53]]"},
			{rule: "it answers again", blocked: "", want: "map[]"},
		} {
			c.change(func() {
				c.blocked = step.blocked
				c.down = step.down
			})
			assert.Equal(t, step.want, fmt.Sprint(c.nodes["0"].SilentPorts()), step.rule)
		}
	})
}

func TestUrgentChecksFindAFailedPortSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &publicCluster{}
		c.start(t, 3)
		watcher := c.nodes["1"]
		watcher.SetUrgent(true)
		c.change(func() {}) // lets the pauses grow
		assert.Empty(t, watcher.FailedPorts())

		c.locked(func() { c.blocked = "0" })
		time.Sleep(urgentPause + time.Millisecond)

		assert.Equal(t, []string{"0"}, watcher.FailedPorts())
	})
}

func TestIdleNonVotersDoNotContactEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(publicCluster)
		c.start(t, 10)
		c.change(func() { c.sent = 0 })
		c.locked(func() {
			want := 2 * (3*9 + 7)
			assert.Equal(t, want, c.sent, "%d requests in two rounds, want %d", c.sent, want)
		})
	})
}

package addressbook

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// hintLifetime is the time for which an announced address is tried. A member repeats its
	// announcement until a leader reaches it.
	hintLifetime = time.Minute
	// maxHints limits the announced addresses.
	maxHints = 1000
)

// Hint is an address at which a node may be found.
type Hint struct {
	ID      string // "": any node
	Address string // host:port
}

// Placeholder returns the stored address of a member whose former address another member has taken.
// Raft requires a different address for each member.
func Placeholder(id string) string { return id + ".invalid:0" }

// Sources provides the addresses that a node has in its files.
type Sources struct {
	Stored func(id string) string // returns the address in the replicated state; "" for none or a Placeholder
	Hints  func() []Hint          // returns all addresses, including the stored ones
}

// Book selects the address of each member. It is safe for concurrent use.
type Book struct {
	sources Sources

	mu         sync.Mutex
	announced  map[Hint]time.Time
	alternates map[string]alternate // by ID
}

// alternate is the address of a member that does not answer at the stored one.
type alternate struct{ stored, address string }

// New returns a book without announcements.
func New(s Sources) *Book {
	return &Book{sources: s, announced: map[Hint]time.Time{}, alternates: map[string]alternate{}}
}

// Address returns the address to dial for a member, or "" if it is unknown.
func (b *Book) Address(id string) string {
	stored := b.sources.Stored(id)
	b.mu.Lock()
	defer b.mu.Unlock()
	if a, ok := b.alternates[id]; ok && (a.stored == stored || stored == "") {
		return a.address
	}
	delete(b.alternates, id)
	return stored
}

// Announce adds an address that an authenticated member has reported. It reports whether it is new.
func (b *Book) Announce(h Hint) bool {
	if h.ID == "" || h.Address == "" || h.Address == b.sources.Stored(h.ID) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire()
	_, isKnown := b.announced[h]
	if !isKnown && len(b.announced) >= maxHints {
		return false
	}
	b.announced[h] = time.Now()
	return !isKnown
}

func (b *Book) expire() {
	maps.DeleteFunc(b.announced, func(_ Hint, at time.Time) bool { return time.Since(at) > hintLifetime })
}

// Hints returns every address at which a node may be found, without duplicates.
func (b *Book) Hints() []Hint {
	hints := b.sources.Hints()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expire()
	hints = slices.AppendSeq(hints, maps.Keys(b.announced))
	for id, a := range b.alternates {
		hints = append(hints, Hint{id, a.address})
	}
	slices.SortFunc(hints, func(a, b Hint) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Address, b.Address)) })
	return slices.DeleteFunc(slices.Compact(hints), func(h Hint) bool { return h.Address == "" || h.Address == Placeholder(h.ID) })
}

// Select chooses among the addresses at which a member has just answered. stored is its stored
// address at the start of that search, and always wins.
func (b *Book) Select(id, stored string, answered []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	current := b.alternates[id]
	switch {
	case len(answered) == 0: // one lost probe must not end working connections
	case slices.Contains(answered, stored):
		delete(b.alternates, id)
	case current.stored != stored || !slices.Contains(answered, current.address):
		b.alternates[id] = alternate{stored, slices.Min(answered)}
	}
}

// Resolver resolves the host names of nodes. It must be safe for concurrent use.
type Resolver interface {
	// Lookup returns the addresses of a host name or IP address.
	Lookup(ctx context.Context, host string) ([]netip.Addr, error)
	// Known returns the remembered addresses of a host:port, without waiting.
	Known(address string) []string
}

// SystemResolver is a Resolver that remembers nothing.
type SystemResolver struct{}

func (SystemResolver) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

func (SystemResolver) Known(address string) []string { return []string{address} }

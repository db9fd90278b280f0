package notify

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// maxCachedNames and maxLookups limit the names of an addressCache, and those that it looks up at once.
	maxCachedNames = 10_000
	maxLookups     = 32
	// addressAge is the time for which addresses are cached, and failureAge the same for any other result.
	addressAge = 5 * time.Minute
	failureAge = 15 * time.Second
)

// lookupResult is what is known about the addresses of a name.
type lookupResult struct {
	addrs     []netip.Addr
	err       error // the error of the last lookup; addrs then includes the earlier addresses
	isPending bool  // a lookup is running, or waits for its turn
	expires   time.Time
}

// addressCache looks up the names of name servers in the background, once for all zones. It is safe for
// concurrent use. Without lookUp, it knows no addresses.
type addressCache struct {
	lookUp func(record.Name) ([]netip.Addr, error)

	mu      sync.Mutex
	results map[record.Name]lookupResult
	running int
}

// peek returns the last result for a name in lower case, however old it is.
func (c *addressCache) peek(name record.Name) lookupResult {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.results[name]
}

// get is like peek, and starts a lookup if the result has expired. The caller repeats the call while
// the result is pending.
func (c *addressCache) get(name record.Name) lookupResult {
	c.mu.Lock()
	defer c.mu.Unlock()

	result, isCached := c.results[name]
	if c.lookUp == nil || result.isPending || time.Now().Before(result.expires) {
		return result
	}

	result.isPending = true
	if c.running == maxLookups {
		return result
	}
	if !isCached {
		c.makeRoom()
	}

	c.results[name] = result
	c.running++
	go c.refresh(name, result.addrs)
	return result
}

// makeRoom drops any one finished result if the cache is full. The caller holds mu.
func (c *addressCache) makeRoom() {
	if c.results == nil {
		c.results = map[record.Name]lookupResult{}
	}
	for name, result := range c.results {
		if len(c.results) < maxCachedNames {
			return
		}
		if !result.isPending {
			delete(c.results, name)
		}
	}
}

func (c *addressCache) refresh(name record.Name, earlier []netip.Addr) {
	addrs, err := c.lookUp(name)
	age := addressAge
	if err != nil || len(addrs) == 0 {
		age = failureAge
	}
	if err != nil {
		addrs = slices.Concat(addrs, earlier)
	}
	addrs = slices.Compact(slices.SortedFunc(slices.Values(addrs), netip.Addr.Compare))

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
	c.results[name] = lookupResult{addrs: addrs[:min(len(addrs), MaxTargets)], err: err, expires: time.Now().Add(age)}
}

package restore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

const (
	// queriesPerSecondary is the number of concurrent SOA queries to one secondary.
	queriesPerSecondary = 8
	// maxQueriedSecondaries is the number of secondaries that are queried at once, which limits the sockets.
	maxQueriedSecondaries = 64
)

// copyReader reads the copies of secondaries, from the host of the command. A secondary that does not
// respond costs one timeout, however many zones it has.
type copyReader struct {
	keys     map[record.Name]*tsig.Key // nil for a key that the cluster cannot provide
	keyErrs  map[record.Name]error
	timedOut map[netip.AddrPort]error // by a transfer
}

// newCopyReader fetches the keys for some copies. Only the cluster can decrypt those of the backup.
func (t *target) newCopyReader(ctx context.Context, copies []*zoneCopy) (*copyReader, error) {
	reader := &copyReader{keys: map[record.Name]*tsig.Key{}, keyErrs: map[record.Name]error{}, timedOut: map[netip.AddrPort]error{}}
	for _, c := range copies {
		name := c.at.Key
		if _, isFetched := reader.keyErrs[name]; isFetched || name == "" {
			continue
		}

		err := t.retryWithoutLeader(ctx, func() (err error) {
			reader.keys[name], err = t.opts.FetchKey(ctx, t.node, name)
			return err
		})
		if _, isRefused := errors.AsType[*client.RequestError](err); err != nil && !isRefused {
			return nil, err
		}
		reader.keyErrs[name] = err
	}
	return reader, nil
}

// querySerials sets the serial of each copy, or the reason why it is unknown.
func (cr *copyReader) querySerials(ctx context.Context, copies []*zoneCopy) {
	bySecondary := map[notify.Target][]*zoneCopy{}
	for _, c := range copies {
		bySecondary[c.at] = append(bySecondary[c.at], c)
	}

	var running sync.WaitGroup
	slots := make(chan struct{}, maxQueriedSecondaries)
	for _, ofSecondary := range bySecondary {
		slots <- struct{}{}
		running.Go(func() {
			cr.querySecondary(ctx, ofSecondary)
			<-slots
		})
	}
	running.Wait()

	// A secondary that restricts the queries of a zone may still let its key transfer it.
	for _, c := range copies {
		if !c.isRefused || cr.keys[c.at.Key] == nil {
			continue
		}
		if content, err := cr.transfer(ctx, c); err == nil {
			c.serial = new(content.Serial())
		}
	}
}

// querySecondary is querySerials for the copies of one secondary. It gives up once the secondary has
// answered no query for a whole timeout.
func (cr *copyReader) querySecondary(ctx context.Context, copies []*zoneCopy) {
	var responses atomic.Int64
	var hasGivenUp atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()

	slots := make(chan struct{}, queriesPerSecondary)
	for _, c := range copies {
		slots <- struct{}{}
		if hasGivenUp.Load() || ctx.Err() != nil {
			return
		}

		running.Go(func() {
			before := responses.Load()
			var isSilent bool
			c.serial, c.why, isSilent = notify.QuerySerial(ctx, c.zone.Zone, c.at, cr.keys[c.at.Key])
			c.isRefused = c.serial == nil && !isSilent
			if !isSilent {
				responses.Add(1)
			} else if responses.Load() == before {
				hasGivenUp.Store(true)
			}
			<-slots
		})
	}
}

// transfer returns the content of a copy. Without its key, it tries an unsigned transfer.
func (cr *copyReader) transfer(ctx context.Context, c *zoneCopy) (*draft.Content, error) {
	if err := cr.timedOut[c.at.Addr]; err != nil {
		return nil, err
	}

	from := secondary.Client{Primary: secondary.Primary{Addr: c.at.Addr, Key: c.at.Key}, Key: cr.keys[c.at.Key]}
	content, err := from.AXFR(ctx, c.zone.Apex)
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Timeout() {
		cr.timedOut[c.at.Addr] = err
	}
	if keyErr := cr.keyErrs[c.at.Key]; err != nil && keyErr != nil {
		return nil, fmt.Errorf("%w; the transfer needs that key: add it, or restore the whole backup with its secret_file", keyErr)
	}
	return content, err
}

// queryKeys returns the DNSKEY records of a copy, and whether it could read them.
func (cr *copyReader) queryKeys(ctx context.Context, c *zoneCopy) (keys [][]byte, ok bool) {
	if cr.timedOut[c.at.Addr] != nil {
		return nil, false
	}
	keys, _, err := parent.Keys(ctx, c.zone.Apex, []netip.AddrPort{c.at.Addr})
	return keys, err == nil
}

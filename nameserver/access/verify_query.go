package access

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
)

// VerifyQuery is like verifyWithContexts, and also returns the error of find, which may be nil. After
// any error but tsig.ErrFormat, only another node can respond.
func (s *Snapshot) VerifyQuery(msg []byte, from netip.Addr, find func(record.Name) (tsig.Context, error), now time.Time,
) (Client, *tsig.Request, error) {
	var contextErr error
	findContext := func(name record.Name) (found tsig.Context) {
		if find != nil {
			found, contextErr = find(name)
		}
		return found
	}
	client, sig, _, err := s.verifyWithContexts(msg, from, findContext, now)
	return client, sig, cmp.Or(err, contextErr)
}

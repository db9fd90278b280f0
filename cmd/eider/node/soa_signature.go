package node

import (
	"log/slog"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store"
)

// unsignedLogInterval is the minimum interval between log messages about unsigned changes.
// Otherwise one UPDATE a second could fill the log. Users of commands get a note with every result.
const unsignedLogInterval = time.Minute

// soaSignatureCheck logs changes that leave a signed zone with an invalid SOA signature. If the
// zone was signed elsewhere, every change does that, because it increases the serial. Validating
// resolvers then reject the SOA record and all negative answers.
type soaSignatureCheck struct {
	view func() *store.View // set before the first proposal
	log  *slog.Logger

	mu         sync.Mutex
	lastLogged time.Time
}

// logUnsigned logs a finding if it is about such a change.
func (w *soaSignatureCheck) logUnsigned(f diagnose.Finding, serial uint32) {
	if f.Code != diagnose.CodeUnsignedSOA {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.lastLogged) < unsignedLogInterval {
		return
	}
	w.lastLogged = time.Now()
	w.log.Warn("signed zone changed without a new signature", slog.String("zone", f.Zone), slog.Uint64("serial", uint64(serial)))
}

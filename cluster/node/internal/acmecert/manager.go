// Package acmecert obtains and renews one certificate by ACME (RFC 8555), with the DNS-01 challenge
// and renewal information (RFC 9773). It knows neither the store nor the cluster.
package acmecert

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// OrderTimeout limits an order, and thereby the time for which its challenge records are needed.
	OrderTimeout = 5 * time.Minute
	// maxSleep limits the delay after a step of the agreed time.
	maxSleep = time.Minute
	// localRetry is the delay after a failure that the CA has not seen, such as a missing quorum.
	localRetry = 3 * time.Second
)

// Request describes the certificate to keep.
type Request struct {
	Names    []string // without the final dot
	CA       CA
	Revision uint64 // a new value ends the pause after a failure, unless the CA has asked for it
}

// Zone holds the challenge records.
type Zone interface {
	// Check returns an error if an order cannot succeed now. issuers returns the CAA names of the CA.
	Check(ctx context.Context, issuers func() []string) error
	Add(ctx context.Context, name, value string) error
	// Wait waits for a limited time until all name servers have the records, and returns the others.
	Wait(ctx context.Context) (lacking []string)
	// Clear removes all records that this node has added, also before a restart.
	Clear(ctx context.Context) error
}

// Status is the state of a Manager. It is immutable.
type Status struct {
	Revision    uint64
	Certificate *tls.Certificate // nil: there is none
	Previous    *tls.Certificate // for the name before the last change of name; may be nil
	IsRequested bool             // Certificate has the names and the CA of the request, whose options have worked
	Issuers     []string         // names of the CA in CAA records, if IsRequested
	Step        string           // of a running order
	Error       string           // why the due order has not succeeded
	NextOrder   time.Time
}

// Manager keeps a certificate valid. Only Status is safe for concurrent use.
type Manager struct {
	file    string
	now     func() time.Time
	log     *slog.Logger
	connect func(CA) authority

	state    state
	isSaved  bool
	pair     *tls.Certificate
	previous *tls.Certificate
	request  Request
	localErr string // takes precedence over the error of the pause
	status   atomic.Pointer[Status]
}

// Open returns a Manager with the state in file, which need not exist.
func Open(file string, now func() time.Time, log *slog.Logger) *Manager {
	m := &Manager{file: file, now: now, log: log, connect: connect, isSaved: true}
	var err error
	if m.state, m.pair, err = readState(file); err != nil {
		log.Warn("failed to read the public certificate, ordering a new one", slog.Any("err", err))
	}
	if pair, err := tls.X509KeyPair([]byte(m.state.PreviousPEM), []byte(m.state.PreviousPEM)); err == nil {
		m.previous = &pair
	}
	m.publish("")
	return m
}

// Status returns the current state without waiting.
func (m *Manager) Status() *Status { return m.status.Load() }

func (m *Manager) publish(step string) {
	st := &Status{Revision: m.request.Revision, Certificate: m.pair, Previous: m.previous, Step: step, Error: m.localErr}
	if m.isRequested() && m.isVerified() {
		st.IsRequested = true
		st.Issuers = m.state.Issuers
	}
	if st.Error == "" && step == "" {
		st.Error = m.state.Pause.Error
	}
	st.NextOrder = m.state.Pause.end()
	if st.IsRequested && m.state.Renewal.At.After(st.NextOrder) {
		st.NextOrder = m.state.Renewal.At
	}
	m.status.Store(st)
}

func (m *Manager) isRequested() bool {
	isMissing := func(name string) bool { return m.pair.Leaf.VerifyHostname(name) != nil }
	return m.pair != nil && m.state.Directory == m.request.CA.Directory && !slices.ContainsFunc(m.request.Names, isMissing)
}

// isVerified reports whether the options for the CA have worked. New ones are tried at once, and not
// only at the next renewal.
func (m *Manager) isVerified() bool { return m.state.Verified == m.request.CA.fingerprint() }

// Run orders and renews the certificate until ctx ends.
func (m *Manager) Run(ctx context.Context, r Request, zone Zone) {
	m.request = r
	m.localErr = ""
	m.state.Pause.adopt(r, m.now())
	m.publish("")
	for isClear := false; ctx.Err() == nil; {
		isClear = isClear || zone.Clear(ctx) == nil
		wait, err := m.advance(ctx, zone, &isClear)
		if err == nil && !m.isSaved {
			err = m.save()
		}
		if ctx.Err() == nil {
			m.setLocalError(err)
		}
		m.publish("")
		if err != nil || (!isClear && wait > localRetry) {
			wait = localRetry
		}
		sleep.For(ctx, min(wait, maxSleep))
	}
}

func (m *Manager) setLocalError(err error) {
	if err == nil {
		m.localErr = ""
		return
	}
	if m.localErr == "" {
		m.log.Warn("failed to obtain the public certificate", slog.Any("err", err))
	}
	m.localErr = err.Error()
}

// advance takes the step that is due, and returns the time until the next one. Failures at the CA go
// to the pause instead of err.
func (m *Manager) advance(ctx context.Context, zone Zone, isClear *bool) (wait time.Duration, err error) {
	now := m.now()
	renewal := &m.state.Renewal
	pause := &m.state.Pause

	if m.isRequested() && m.isVerified() && now.Before(renewal.At) {
		if pause.Attempts > 0 { // not after each order: a certificate that is due at once must not cause a loop
			pause.reset()
			m.isSaved = false
		}
		if !renewal.needsCheck(now) {
			return min(renewal.At.Sub(now), renewal.NextCheck.Sub(now)), nil
		}

		w := m.connect(m.request.CA).window(ctx, m.pair.Leaf)
		if ctx.Err() == nil {
			m.planRenewal(w)
			m.isSaved = false
		}
		return 0, nil
	}

	if wait := pause.remaining(now); wait > 0 {
		return wait, nil
	}

	ca := m.connect(m.request.CA)
	if err := zone.Check(ctx, func() []string { return ca.issuers(ctx) }); err != nil {
		return 0, err
	}

	before := *pause
	pause.begin(m.now(), m.pair) // on disk before the order, in case the process crashes
	if err := m.save(); err != nil {
		*pause = before
		return 0, err
	}

	m.localErr = before.Error // the status shows it until the order ends
	m.order(ctx, ca, zone)
	*isClear = zone.Clear(context.WithoutCancel(ctx)) == nil
	return 0, nil
}

// order makes one attempt, and records its outcome.
func (m *Manager) order(ctx context.Context, ca authority, zone Zone) {
	limited, cancel := context.WithTimeout(ctx, OrderTimeout)
	defer cancel()
	err := m.obtain(limited, ca, &solver{zone: zone, report: m.publish})

	pause := &m.state.Pause
	switch {
	case err == nil:
		pause.Error = ""
	case ctx.Err() != nil:
		pause.Error = interrupted
	default:
		pause.Since = m.now()
		pause.Error = describe(err)
		pause.Requested = ca.retryAfter()
		m.log.Warn("failed to obtain the public certificate", slog.String("err", pause.Error), slog.Time("next_attempt", pause.end()))
	}

	_ = m.save() // Run repeats it, and reports the error
}

func (m *Manager) obtain(ctx context.Context, ca authority, s *solver) error {
	m.publish("contacting the CA")
	account, err := ca.account(ctx, &m.state.accountKeys, m.save)
	if err != nil {
		return err
	}

	m.state.Verified = m.request.CA.fingerprint()
	m.state.Issuers = ca.issuers(ctx)
	if m.isRequested() && m.now().Before(m.state.Renewal.At) {
		return nil
	}

	var replaces *x509.Certificate
	if m.isRequested() && m.state.OrderedBy == account.Location && m.now().Before(m.pair.Leaf.NotAfter) {
		replaces = m.pair.Leaf
	}
	issued, err := ca.issue(ctx, account, m.request.Names, replaces, s)
	if isOrderRefused(err) {
		m.state.OrderedBy = "" // the CA may not accept the predecessor (RFC 9773, section 5)
	}
	if err != nil {
		return s.explain(err)
	}

	pair, err := parseIssuedPair(issued.pem, m.request.Names)
	if err != nil {
		return fmt.Errorf("the CA has sent an unusable certificate: %w", err)
	}

	if m.pair != nil && m.pair.Leaf.VerifyHostname(m.request.Names[0]) != nil {
		m.previous = m.pair
		m.state.PreviousPEM = m.state.PEM
	}

	m.pair = &pair
	m.state.PEM = string(issued.pem)
	m.state.Renewal = renewal{}
	m.state.Directory = m.request.CA.Directory
	m.state.OrderedBy = account.Location
	m.planRenewal(issued.window)
	m.log.Info("obtained a public certificate", slog.Any("names", m.request.Names), slog.Time("expires", m.pair.Leaf.NotAfter))
	return nil
}

// parseIssuedPair parses a certificate chain with its key, and checks that it covers all names.
func parseIssuedPair(chainAndKey []byte, names []string) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(chainAndKey, chainAndKey)
	if err != nil {
		return pair, err
	}

	for _, name := range names {
		if err := pair.Leaf.VerifyHostname(name); err != nil {
			return pair, err
		}
	}
	return pair, nil
}

// planRenewal follows a window, and passes its explanation to the operator (RFC 9773, section 4.2).
func (m *Manager) planRenewal(w window) {
	before := m.state.Renewal.At
	m.state.Renewal.update(m.pair.Leaf, w, m.now())
	if at := m.state.Renewal.At; w.explanation != "" && !at.Equal(before) {
		m.log.Info("the CA has set the time of the renewal", slog.Time("at", at), slog.String("explanation", w.explanation))
	}
}

func (m *Manager) save() error {
	err := m.state.write(m.file)
	m.isSaved = err == nil
	return err
}

// state is the content of the file. With a single file, no crash separates a certificate from its key.
type state struct {
	accountKeys
	PEM       string  `json:"pem"`        // the private key, and the chain
	Directory string  `json:"directory"`  // of the CA that has issued it
	OrderedBy string  `json:"ordered_by"` // URL of the account that may name it as a predecessor
	Renewal   renewal `json:"renewal"`
	Pause     pause   `json:"pause"`

	Verified    string   `json:"verified,omitempty"`     // fingerprint of the last options with which the account has worked
	Issuers     []string `json:"issuers,omitempty"`      // names of that CA in CAA records
	PreviousPEM string   `json:"previous_pem,omitempty"` // like PEM, for the name before the last change of name
}

// readState returns the usable parts of a file, also together with an error.
func readState(file string) (s state, pair *tls.Certificate, err error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err == nil && s.PEM != "" {
		pair = new(tls.Certificate)
		*pair, err = tls.X509KeyPair([]byte(s.PEM), []byte(s.PEM))
	}
	if err != nil {
		return s, nil, fmt.Errorf("%s: %w", file, err)
	}
	return s, pair, nil
}

func (s *state) write(file string) error {
	if err := atomicfile.Replace(file, 0o600, func(w io.Writer) error { return json.NewEncoder(w).Encode(s) }); err != nil {
		return fmt.Errorf("cannot write %s: %w", file, err)
	}
	return nil
}

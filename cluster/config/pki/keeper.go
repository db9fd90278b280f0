package pki

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// pollInterval is the interval at which the files are checked for changes. Programs that renew
	// certificates therefore need not notify the node.
	pollInterval = 2 * time.Second
	// WarnBefore is the time before the expiration of a certificate at which warnings start, unless
	// its lifetime is short (RenewalDue). It is long enough for a vacation.
	WarnBefore = 30 * 24 * time.Hour
	// warnInterval is the interval between warnings.
	warnInterval = 24 * time.Hour
)

// Files are the paths of a node's certificates.
type Files struct {
	CA   string // trusted CA certificates; empty for a certificate for clients outside of the cluster (PublicCertificate)
	Cert string // the node's certificate, followed by intermediate ones
	Key  string
}

// Options configure a Keeper. Self and Files are required.
type Options struct {
	Self  Name // required name in the certificate
	Files Files
	Now   func() time.Time // time.Now if nil
	Log   *slog.Logger     // may be nil
	Look  time.Duration    // interval for checking the files; 0: pollInterval, negative: never
}

// Keeper holds the certificates of a node and reloads their files after changes. It is safe for
// concurrent use.
type Keeper struct {
	o      Options
	state  atomic.Pointer[certificates]
	failed atomic.Uint64 // number of failed reloads
	cancel context.CancelFunc
	done   chan struct{}

	operators seenOperators
	checkNode atomic.Pointer[func(string, *x509.Certificate) error] // see CheckNodes

	allowsTransitional atomic.Pointer[func(string) bool]

	mu          sync.Mutex // serializes reloads and guards the fields below
	versions    [3]fileVersion
	lastError   string    // last logged error
	lastWarning time.Time // time of the last warning about an expiration
	callbacks   []func()
}

// certificates is an immutable set of loaded certificates.
type certificates struct {
	pair   tls.Certificate
	roots  *x509.CertPool
	cas    []*x509.Certificate
	issuer *x509.Certificate // the CA of a node's certificate

	transitional []*x509.Certificate // not in roots and cas
}

// fileVersion is the hash of a file, or zero if it cannot be read. A renewed certificate usually has
// the same size, and archives and package stores may give it the same modification time.
type fileVersion [sha256.Size]byte

// Open loads the files and follows them until Close. For a public certificate, it returns a Keeper
// and an error if the files are still unusable.
func Open(o Options) (*Keeper, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Look == 0 {
		o.Look = pollInterval
	}

	k := &Keeper{o: o, done: make(chan struct{})}
	k.versions = k.fileVersions()
	certs, err := k.load()
	if err != nil && !o.isPublic() {
		return nil, err
	}
	if err != nil {
		certs = new(certificates)
		k.lastError = err.Error()
		k.failed.Add(1)
	}
	k.state.Store(certs)
	k.warnExpiry()

	ctx, cancel := context.WithCancel(context.Background())
	k.cancel = cancel
	go k.run(ctx)
	return k, err
}

// Close stops following the files.
func (k *Keeper) Close() {
	k.cancel()
	<-k.done
}

func (k *Keeper) run(ctx context.Context) {
	defer close(k.done)
	if k.o.Look < 0 {
		return
	}
	tick := time.NewTicker(k.o.Look)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			k.poll()
		case <-ctx.Done():
			return
		}
	}
}

// poll reloads the files if they have changed.
func (k *Keeper) poll() {
	k.mu.Lock()
	versions := k.fileVersions()
	same := versions == k.versions && k.lastError == ""
	k.mu.Unlock()
	if !same {
		_ = k.Reload() // logs its errors
	}
	k.warnExpiry()
}

// OnChange registers a function that is called after each reload with new certificates.
func (k *Keeper) OnChange(f func()) {
	k.mu.Lock()
	k.callbacks = append(k.callbacks, f)
	k.mu.Unlock()
}

// Reload reads the files again. If it fails, the previous certificates stay in use: a partial file,
// or a key without its certificate, must not interrupt the communication with other nodes.
func (k *Keeper) Reload() error {
	k.mu.Lock()
	versions := k.fileVersions() // before reading, so that the next poll notices concurrent changes
	certs, err := k.load()
	if err != nil {
		if err.Error() != k.lastError {
			k.failed.Add(1)
			k.o.Log.Warn("certificates not reloaded, the previous ones stay in use", slog.Any("err", err))
		}
		k.lastError = err.Error()
		k.mu.Unlock()
		return err
	}

	old := k.state.Load()
	same := k.lastError == "" && old.equal(certs)
	k.versions = versions
	k.lastError = ""
	if same {
		k.mu.Unlock()
		return nil
	}

	k.state.Store(certs)
	k.lastWarning = time.Time{}
	callbacks := k.callbacks
	k.mu.Unlock()

	k.o.Log.Info("certificates reloaded", slog.Time("expires", certs.pair.Leaf.NotAfter), slog.Int("cas", len(certs.cas)))
	for _, f := range callbacks {
		f()
	}
	return nil
}

// PrepareSwitch loads a certificate and key from other files. The Keeper uses these files once
// activate is called.
func (k *Keeper) PrepareSwitch(cert, key string) (activate func(), err error) {
	o := k.o
	o.Files.Cert = cert
	o.Files.Key = key
	if _, err := (&Keeper{o: o}).load(); err != nil {
		return nil, err
	}
	return func() {
		k.mu.Lock()
		k.o.Files.Cert = cert
		k.o.Files.Key = key
		k.mu.Unlock()
		_ = k.Reload() // if the files have changed since, the next poll tries again
	}, nil
}

func (certs *certificates) equal(other *certificates) bool {
	return slices.EqualFunc(certs.cas, other.cas, (*x509.Certificate).Equal) &&
		slices.EqualFunc(certs.transitional, other.transitional, (*x509.Certificate).Equal) &&
		slices.EqualFunc(certs.pair.Certificate, other.pair.Certificate, bytes.Equal)
}

func (k *Keeper) fileVersions() (out [3]fileVersion) {
	for i, path := range [3]string{k.o.Files.CA, k.o.Files.Cert, k.o.Files.Key} {
		if data, err := readFile(path); err == nil {
			out[i] = sha256.Sum256(data)
		}
	}
	return out
}

// load reads the files and checks that they match. The node would otherwise only notice through
// rejected connections that its certificate is unusable.
func (k *Keeper) load() (*certificates, error) {
	f := k.o.Files
	if k.o.isPublic() {
		return loadPublic(f)
	}

	certs, err := loadCAs(f.CA)
	if err != nil {
		return nil, withHint(err, "`eider certificate init` creates a CA and the certificates of all nodes")
	}
	if certs.pair, err = loadPair(f.Cert, f.Key); err != nil {
		return nil, withHint(err,
			fmt.Sprintf("run `%s` on the host with the CA key, then copy the certificate and key to this node",
				suggest.Command("eider certificate node %v", k.o.Self.ID)))
	}

	chain, err := parseChain(certs.pair.Certificate)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Cert, err)
	}
	certs = certs.withTransitional(func(ca *x509.Certificate) bool { return chain[len(chain)-1].CheckSignatureFrom(ca) == nil })

	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		name, err := certs.verify(chain, usage, clampToValidity(chain[0], k.o.Now()))
		if expired(err) {
			name, err = NameOf(chain[0])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Cert, err)
		}
		if name != k.o.Self {
			return nil, fmt.Errorf("%s is the certificate of %s, but this is %s; change cert_file, or run `%s`",
				f.Cert, name, k.o.Self, suggest.Command("eider certificate node %v", k.o.Self.ID))
		}
	}

	certs.issuer = certs.findIssuer(chain)
	return certs, nil
}

// clampToValidity returns the time closest to now at which the certificate is valid. A node with an
// expired certificate starts and answers queries. It logs an error, and other nodes reject it.
func clampToValidity(cert *x509.Certificate, now time.Time) time.Time {
	if now.Before(cert.NotBefore) {
		return cert.NotBefore
	}
	if now.After(cert.NotAfter) {
		return cert.NotAfter
	}
	return now
}

func expired(err error) bool {
	var invalid x509.CertificateInvalidError
	return errors.As(err, &invalid) && invalid.Reason == x509.Expired
}

// withHint adds a hint to the error about a missing file.
func withHint(err error, hint string) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; %s", err, hint)
	}
	return err
}

func loadCAs(path string) (*certificates, error) {
	bundle, err := ReadBundle(path)
	if err != nil {
		return nil, err
	}
	certs := &certificates{roots: x509.NewCertPool(), cas: bundle.CAs, transitional: bundle.Transitional}
	for _, c := range bundle.CAs {
		if !c.IsCA {
			return nil, fmt.Errorf("%s: the certificate of %q is not a CA certificate", path, c.Subject)
		}
		certs.roots.AddCert(c)
	}
	return certs, nil
}

func loadPair(certFile, keyFile string) (tls.Certificate, error) {
	certs, err := ReadCertificates(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readKey(keyFile, certs[0])
	if err != nil {
		return tls.Certificate{}, err
	}
	if !sameKey(certs[0], key) {
		hint := keyOrderHint(certs, func(c *x509.Certificate) bool { return sameKey(c, key) })
		return tls.Certificate{}, fmt.Errorf("the key in %s does not match the certificate in %s%s", keyFile, certFile, hint)
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: certs[0]}
	for _, c := range certs {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair, nil
}

func parseChain(raw [][]byte) ([]*x509.Certificate, error) {
	chain := make([]*x509.Certificate, len(raw))
	for i := range raw {
		var err error
		if chain[i], err = x509.ParseCertificate(raw[i]); err != nil {
			return nil, err
		}
	}
	return chain, nil
}

// verify returns the name in a certificate chain that a trusted CA has signed.
func (certs *certificates) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) (Name, error) {
	if len(chain) == 0 {
		return Name{}, errors.New("the peer sent no certificate")
	}
	if _, err := certs.chains(chain, usage, now); err != nil {
		return Name{}, explainValidity(err, now)
	}
	return NameOf(chain[0])
}

// chains returns the paths from the first certificate of chain to the trusted CAs.
func (certs *certificates) chains(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) ([][]*x509.Certificate, error) {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	return chain[0].Verify(x509.VerifyOptions{
		Roots:         certs.roots,
		Intermediates: intermediates,
		CurrentTime:   now,
		KeyUsages:     []x509.ExtKeyUsage{usage},
	})
}

// Certificate returns the current certificate of the node.
func (k *Keeper) Certificate() *x509.Certificate { return k.state.Load().pair.Leaf }

// CACount returns the number of trusted CAs, which is two during a rotation.
func (k *Keeper) CACount() int { return len(k.trusted().cas) }

// TrustsOldCA reports whether several of the trusted CAs are from NewCA. Other CAs do not count,
// since a company may use several permanently.
func (k *Keeper) TrustsOldCA() bool {
	count := 0
	for _, ca := range k.trusted().cas {
		if strings.HasPrefix(ca.Subject.CommonName, caNamePrefix) {
			count++
		}
	}
	return count > 1
}

// LoadError returns the reason why the current files are not in use, or "".
func (k *Keeper) LoadError() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lastError
}

// FailedReloads returns the number of failed reloads.
func (k *Keeper) FailedReloads() uint64 { return k.failed.Load() }

// maxOperators is the maximum number of operators that a Keeper remembers.
const maxOperators = 256

// seenOperators remembers the certificates of operators. Nodes learn of a certificate
// only when it is used, since the CA is not on a node.
type seenOperators struct {
	mu     sync.Mutex
	byName map[string]seenCertificate // the one that expires last
}

type seenCertificate struct {
	*x509.Certificate
	presented time.Time // most recently
}

// add remembers a certificate that a trusted CA has issued to an operator.
func (s *seenOperators) add(cert *x509.Certificate, now time.Time) {
	name, _ := NameOf(cert) // verified

	s.mu.Lock()
	defer s.mu.Unlock()
	previous, isKnown := s.byName[name.ID]
	if isKnown && cert.NotAfter.Before(previous.NotAfter) {
		return
	}
	if s.byName == nil {
		s.byName = map[string]seenCertificate{}
	}

	// Health reports expired certificates, so they stay as long as there is room.
	if !isKnown && len(s.byName) >= maxOperators {
		maps.DeleteFunc(s.byName, func(_ string, c seenCertificate) bool { return c.NotAfter.Before(now) })
	}
	if isKnown || len(s.byName) < maxOperators {
		s.byName[name.ID] = seenCertificate{cert, now}
	}
}

// Operators returns the operators who have connected since the start, each with the certificate that
// expires last. An expired one counts only if a client has presented it since then. Otherwise, the
// operator may use a new one at other nodes.
func (k *Keeper) Operators() map[string]*x509.Certificate {
	k.operators.mu.Lock()
	defer k.operators.mu.Unlock()

	inUse := map[string]*x509.Certificate{}
	for name, c := range k.operators.byName {
		if !k.o.Now().After(c.NotAfter) || c.presented.After(c.NotAfter) {
			inUse[name] = c.Certificate
		}
	}
	return inUse
}

package acmecert

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/eider-dns/eider/store/record"
)

// DefaultDirectory is the directory of Let's Encrypt.
const DefaultDirectory = "https://acme-v02.api.letsencrypt.org/directory"

const (
	requestTimeout = 30 * time.Second
	pollInterval   = 500 * time.Millisecond // unless the CA sends Retry-After
	maxCommonName  = 64                     // RFC 5280, appendix A.1
	maxErrorText   = 800                    // bytes
)

// CA describes a certificate authority and the account there. The operator has agreed to its terms.
type CA struct {
	Directory string
	Roots     string // PEM certificates that verify the server; empty: those of the system
	Email     string
	EABID     string // for external account binding (RFC 8555, section 7.3.4)
	EABKey    func() (base64URL string, err error)
	UserAgent string
}

// fingerprint identifies the options that a contact with the CA verifies.
func (ca CA) fingerprint() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", []string{ca.Directory, ca.Roots, ca.Email, ca.EABID})))
}

// Issuers returns the names of the CA in CAA records, or nil if they are unknown.
func (ca CA) Issuers(ctx context.Context) []string { return connect(ca).issuers(ctx) }

// authority is the connection to a CA, for one order.
type authority interface {
	issuers(ctx context.Context) []string
	// account returns the account of one of the keys. If there is none, it adds a key, calls save, and registers.
	account(ctx context.Context, keys *accountKeys, save func() error) (acme.Account, error)
	issue(ctx context.Context, account acme.Account, names []string, replaces *x509.Certificate, s *solver) (issued, error)
	window(ctx context.Context, leaf *x509.Certificate) window
	retryAfter() time.Duration
}

type issued struct {
	pem    []byte // the key, and the chain
	window window
}

type client struct {
	*transport
	ca   CA
	acme *acme.Client
}

func connect(ca CA) authority {
	t := newTransport(ca.Roots)
	return &client{transport: t, ca: ca, acme: &acme.Client{
		Directory: ca.Directory, UserAgent: ca.UserAgent, PollInterval: pollInterval,
		HTTPClient: &http.Client{Transport: t, Timeout: requestTimeout},
	}}
}

func (c *client) issuers(ctx context.Context) []string {
	if c.ca.Directory == DefaultDirectory {
		return []string{"letsencrypt.org"}
	}
	if c.fetchDirectory(ctx, c.acme) != nil {
		return nil
	}
	if dir, err := c.acme.GetDirectory(ctx); err == nil && dir.Meta != nil {
		return dir.Meta.CAAIdentities
	}
	return nil
}

func newKey() (key *ecdsa.PrivateKey, der []byte, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err == nil {
		der, err = x509.MarshalPKCS8PrivateKey(key)
	}
	return key, der, err
}

// newCSR asks for a common name if it fits, since some clients, such as kdig 3.2, need a subject.
func newCSR(key *ecdsa.PrivateKey, names []string) (*x509.CertificateRequest, error) {
	request := &x509.CertificateRequest{DNSNames: names}
	if len(names[0]) <= maxCommonName {
		request.Subject.CommonName = names[0]
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, request, key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificateRequest(der)
}

func (c *client) issue(ctx context.Context, account acme.Account, names []string, replaces *x509.Certificate, s *solver) (issued, error) {
	key, der, err := newKey()
	if err != nil {
		return issued{}, err
	}
	csr, err := newCSR(key, names)
	if err != nil {
		return issued{}, err
	}
	order, err := acmez.OrderParametersFromCSR(account, csr)
	if err != nil {
		return issued{}, err
	}
	if dir, err := c.acme.GetDirectory(ctx); err == nil && dir.RenewalInfo != "" {
		order.Replaces = replaces
	}
	orderer := acmez.Client{Client: c.acme, ChallengeSolvers: map[string]acmez.Solver{acme.ChallengeTypeDNS01: s}}
	chains, err := orderer.ObtainCertificate(ctx, order)
	if len(chains) == 0 {
		return issued{}, cmp.Or(err, errors.New("the CA has sent no certificate"))
	}
	// The first key in the text counts, so that a key in the chain has no effect.
	text := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), chains[0].ChainPEM...)
	return issued{pem: text, window: windowOf(chains[0].RenewalInfo)}, nil
}

func (c *client) window(ctx context.Context, leaf *x509.Certificate) window {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if c.fetchDirectory(ctx, c.acme) != nil {
		return window{}
	}
	info, _ := c.acme.GetRenewalInfo(ctx, leaf) // without it, the previous plan stays
	return windowOf(&info)
}

func windowOf(info *acme.RenewalInfo) (w window) {
	if info == nil {
		return w
	}
	w.start = info.SuggestedWindow.Start
	w.end = info.SuggestedWindow.End
	w.explanation = info.ExplanationURL
	if info.RetryAfter != nil {
		w.retryAfter = time.Until(*info.RetryAfter)
	}
	return w
}

// isOrderRefused reports whether the CA has objected to an order, rather than to a challenge or the rate.
func isOrderRefused(err error) bool {
	problem, ok := errors.AsType[acme.Problem](err)
	return ok && problem.Resource == nil && !isOverload(problem.Status)
}

// describe returns the reason of a failure as one line. It contains text of the CA.
func describe(err error) string {
	text := err.Error()
	if failed, ok := errors.AsType[*url.Error](err); ok {
		cause := failed.Err.Error()
		if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok { // this option replaces the CAs of the host
			cause = unknown.Error() + "; a private CA needs --directory-ca"
		}
		text = fmt.Sprintf("cannot reach the CA at %s: %s", failed.URL, cause)
	}
	if problem, ok := errors.AsType[acme.Problem](err); ok {
		text = fmt.Sprintf("the CA reports %s: %s", strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace), problem.Detail)
		for _, sub := range problem.Subproblems {
			text += fmt.Sprintf("; %s: %s", sub.Identifier.Value, sub.Detail)
		}
		text += " " + problem.Instance // for example the page with new terms
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return record.Shorten(strings.Join(words, " "), maxErrorText)
}

package acmecert

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	_ "github.com/eider-dns/eider/store/util/testenv"
)

const day = 24 * time.Hour

// world is a CA and a zone, for a Manager in virtual time.
type world struct {
	file    string
	request Request
	log     strings.Builder
	offset  time.Duration // of the agreed time

	accountErr         error
	orderErr, checkErr error
	crashes            bool
	requested          time.Duration
	suggest            func(*x509.Certificate) window

	orders, replaced, records, checks, logins int
}

func (w *world) Check(context.Context, func() []string) error { return w.checkErr }
func (w *world) Add(context.Context, string, string) error    { w.records++; return nil }
func (w *world) Wait(context.Context) []string                { return nil }
func (w *world) Clear(context.Context) error                  { w.records = 0; return nil }
func (w *world) issuers(context.Context) []string             { return nil }
func (w *world) retryAfter() time.Duration                    { return w.requested }

func (w *world) account(context.Context, *accountKeys, func() error) (acme.Account, error) {
	w.logins++
	return acme.Account{Location: "account"}, w.accountErr
}

func (w *world) window(_ context.Context, leaf *x509.Certificate) window {
	w.checks++
	if w.suggest == nil {
		return window{}
	}
	return w.suggest(leaf)
}

func (w *world) issue(ctx context.Context, _ acme.Account, names []string, replaces *x509.Certificate, s *solver) (issued, error) {
	w.orders++
	if replaces != nil {
		w.replaced++
	}
	s.Present(ctx, acme.Challenge{})
	if w.crashes {
		runtime.Goexit()
	}
	key, keyDER, _ := newKey()
	leaf := &x509.Certificate{DNSNames: names, NotBefore: time.Now(), NotAfter: time.Now().Add(9 * day)}
	der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key)
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	return issued{text, w.window(ctx, leaf)}, errors.Join(err, w.orderErr)
}

// run starts a new Manager for some time, and checks the total number of orders.
func (w *world) run(t *testing.T, d time.Duration, orders int) *Status {
	t.Helper()
	m := Open(w.file, func() time.Time { return time.Now().Add(w.offset) }, slog.New(slog.NewTextHandler(&w.log, nil)))
	m.connect = func(CA) authority { return w }
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx, w.request, w) })
	running.Wait()
	<-ctx.Done()
	require.Equal(t, orders, w.orders)
	return m.Status()
}

func suggestAfter(start time.Duration) func(*x509.Certificate) window {
	return func(leaf *x509.Certificate) window {
		return window{leaf.NotBefore.Add(start), leaf.NotBefore.Add(start + time.Minute), 30 * day, "https://ca.test/why"}
	}
}

func TestOrderSchedule(t *testing.T) {
	refusal := acme.Problem{Type: acme.ProblemTypeMalformed, Detail: "no\n\x1bway", Status: http.StatusBadRequest}
	tests := map[string]func(*testing.T, *world){
		"without a window, a third of the lifetime is left": func(t *testing.T, w *world) {
			w.run(t, 6*day-time.Second, 1)
			assert.True(t, w.run(t, time.Minute, 2).IsRequested)
			assert.Equal(t, 1, w.replaced)
			assert.Zero(t, w.records)
		},
		"a window that moves is noticed within a day": func(t *testing.T, w *world) {
			w.suggest = suggestAfter(7 * day)
			w.run(t, day+time.Hour, 1)
			w.suggest = suggestAfter(day)
			w.run(t, day, 2)

			assert.Equal(t, 4, w.checks)
			assert.Equal(t, 3, strings.Count(w.log.String(), "https://ca.test/why"))
		},
		"a late window does not let the certificate expire": func(t *testing.T, w *world) {
			w.suggest = suggestAfter(10 * day)
			w.run(t, 7*day, 1)
			assert.Empty(t, w.run(t, day, 2).Error)
		},
		"certificates that are due at once cause no loop": func(t *testing.T, w *world) {
			w.suggest = suggestAfter(-day)
			assert.True(t, w.run(t, time.Hour, 6).IsRequested)
		},
		"a failure keeps the certificate, and shows the reason": func(t *testing.T, w *world) {
			w.run(t, time.Second, 1)
			w.offset = 7 * day
			w.orderErr = refusal
			st := w.run(t, time.Hour, 7)

			assert.True(t, st.IsRequested)
			assert.Equal(t, "the CA reports malformed: no way", st.Error)
			assert.Equal(t, 1, w.replaced)
			assert.Zero(t, w.records)
		},
		"crashes do not end the pause": func(t *testing.T, w *world) {
			w.crashes = true
			for range 10 {
				w.run(t, 5*time.Second, 1)
			}

			assert.Equal(t, interrupted, w.run(t, time.Second, 1).Error)
			assert.Zero(t, w.records)
		},
		"a new revision ends the pause, but not Retry-After": func(t *testing.T, w *world) {
			w.orderErr = refusal
			w.run(t, time.Second, 1)

			w.request.Revision = 2
			w.requested = time.Hour
			w.run(t, time.Second, 2)

			w.request.Revision = 3
			w.orderErr = nil
			assert.NotEmpty(t, w.run(t, 59*time.Minute, 2).Error)
			assert.Empty(t, w.run(t, time.Hour, 3).Error)
		},
		"a pause that began at a wrong time ends": func(t *testing.T, w *world) {
			w.offset = 999 * day
			w.orderErr = refusal
			w.run(t, time.Second, 1)

			w.offset = 0
			w.orderErr = nil
			assert.True(t, w.run(t, 2*time.Minute, 2).IsRequested)
		},
		"a failed check causes neither an order nor a pause": func(t *testing.T, w *world) {
			w.checkErr = errors.New("no quorum")
			assert.Equal(t, "no quorum", w.run(t, time.Minute, 0).Error)

			w.checkErr = nil
			assert.True(t, w.run(t, time.Second, 1).IsRequested)
		},
		"new options are tried at once, without an order": func(t *testing.T, w *world) {
			w.run(t, time.Second, 1)

			w.request.Revision = 2
			w.request.CA.Roots = "other"
			w.accountErr = refusal
			wrong := w.run(t, time.Second, 1)
			assert.False(t, wrong.IsRequested)
			assert.NotEmpty(t, wrong.Error)
			assert.NotNil(t, wrong.Certificate)

			w.request.Revision = 3
			w.request.CA.Roots = "right"
			w.accountErr = nil
			assert.True(t, w.run(t, time.Hour, 1).IsRequested)

			w.request.Revision = 4
			w.run(t, time.Hour, 1)
			assert.Equal(t, 3, w.logins)
		},
		"the certificate of the previous name outlasts a restart": func(t *testing.T, w *world) {
			w.run(t, time.Second, 1)
			w.request.Names = []string{"other.test"}
			w.run(t, time.Second, 2)
			assert.NoError(t, w.run(t, time.Second, 2).Previous.Leaf.VerifyHostname("dns.test"))
		},
		"no order without a record on disk": func(t *testing.T, w *world) {
			w.file = filepath.Join(w.file, "missing")
			assert.Contains(t, w.run(t, time.Minute, 0).Error, "cannot write")
		},
		"another name, another CA and a damaged file need an order": func(t *testing.T, w *world) {
			w.run(t, time.Second, 1)
			w.request.Names = []string{"other.test"}
			w.run(t, time.Second, 2)
			w.request.CA.Directory = "other"
			w.run(t, time.Second, 3)
			os.Truncate(w.file, 100)
			assert.True(t, w.run(t, time.Second, 4).IsRequested)
			assert.Zero(t, w.replaced)
		},
	}

	for rule, run := range tests {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{file: filepath.Join(t.TempDir(), "state"), request: Request{Names: []string{"dns.test"}}}
				run(t, w)
			})
		})
	}
}

func TestRateLimitOfTheCAIsRecorded(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", "7200")
		w.WriteHeader(http.StatusTooManyRequests)
		w.Write([]byte(`{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many"}`))
	}))
	defer server.Close()

	roots := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	ca := connect(CA{Directory: server.URL, Roots: string(roots)})

	_, err := ca.account(t.Context(), &accountKeys{}, func() error { return nil })

	require.Error(t, err)
	assert.Equal(t, "the CA reports rateLimited: too many", describe(err))
	assert.Equal(t, 2*time.Hour, ca.retryAfter())
}

func TestOnlyALostAccountIsReplaced(t *testing.T) {
	refusals := make(chan string, 2)
	paths := make(chan string, 9)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Replay-Nonce", "nonce")
		w.Header().Set("Location", "https://"+r.Host+"/account")
		if r.Method == http.MethodPost {
			paths <- r.URL.Path
		}
		if r.Method == http.MethodPost && len(refusals) > 0 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintf(w, `{"type": %q}`, acme.ProblemTypeNamespace+<-refusals)
			return
		}

		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"status": "valid", "newNonce": %[1]q, "newAccount": %[1]q, "newOrder": %[1]q}`, "https://"+r.Host+"/new")
	}))
	defer server.Close()

	roots := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	tests := []struct{ refusals, email, eabID, want string }{
		{refusals: "accountDoesNotExist", email: "", want: "replaced, 0 others, /new /new"},
		{refusals: "unauthorized", email: "", want: "replaced, 0 others, /new /new"},
		{refusals: "rateLimited", email: "", want: "failed, kept, 0 others, /new"},
		{refusals: "unauthorized unauthorized", email: "", want: "failed, kept, 0 others, /new /new"},
		{refusals: "unauthorized", email: "", eabID: "mistyped", want: "failed, kept, 0 others, /new"},
		{refusals: "", email: "", eabID: "new", want: "replaced, 1 others, /new"},
		{refusals: "", email: "new@example.org", want: "kept, 0 others, /new /account"},
	}

	for _, tt := range tests {
		ca := CA{Directory: server.URL + "/accounts", Roots: string(roots), Email: tt.email, EABID: tt.eabID} // the library caches by URL
		ca.EABKey = func() (string, error) { return "a2V5", nil }
		_, der, _ := newKey()
		keys := accountKeys{Account: accountKey{For: [3]string{ca.Directory}, Key: der}}
		for refusal := range strings.FieldsSeq(tt.refusals) {
			refusals <- refusal
		}

		_, err := connect(ca).account(t.Context(), &keys, func() error { return nil })

		got := "replaced"
		if bytes.Equal(keys.Account.Key, der) {
			got = "kept"
		}
		if err != nil {
			got = "failed, " + got
		}
		got += fmt.Sprintf(", %d others,", len(keys.Others))
		for len(paths) > 0 {
			got += " " + <-paths
		}
		assert.Equal(t, tt.want, got, "%+v", tt)
	}
}

func TestSilentCADoesNotBlockAnother(t *testing.T) {
	asked := make(chan struct{})
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/silent" {
			close(asked)
			<-r.Context().Done()
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"newNonce": "a", "newOrder": "b", "meta": {"caaIdentities": ["ca.test"]}}`)
	}))
	t.Cleanup(server.Close)
	roots := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	ended := make(chan []string, 1)
	go func() { ended <- CA{Directory: server.URL + "/silent", Roots: roots}.Issuers(t.Context()) }()
	<-asked
	got := (CA{Directory: server.URL + "/working", Roots: roots}).Issuers(t.Context())
	require.Len(t, got, 1)
	assert.Empty(t, ended)
}

// CheckURL only parses its argument. Package testenv sets the variable.
func TestEnvironmentExcludesOtherHosts(t *testing.T) {
	for url, isValid := range map[string]bool{"https://ca.invalid/": false, "http://127.0.0.1/": false, "https://127.0.0.1:1/dir": true} {
		err := CheckURL(url)
		assert.Equal(t, isValid, err == nil, "CheckURL(%s) = %v, want success: %t", url, err, isValid)
	}
}

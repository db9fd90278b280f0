package api_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	crand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/acme"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

var acmeIssuances = flag.Int("acme-issuances", 6, "number of certificates that TestACMEWithoutDelay requests")

// With `?wait=all`, an ACME client needs no propagation delay. Every validation succeeds on the
// first attempt, although the record is written to one node and the CA queries another.
func TestACMEWithoutDelay(t *testing.T) {
	t.Parallel()
	RequireProgram(t, "pebble", "make clients")
	c, token := APICluster(t)

	var cas []*acme.Client // each CA queries one node
	for _, node := range c.Nodes {
		directory, root := StartPebble(t, node)
		pem, err := os.ReadFile(root)
		require.NoError(t, err)
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(pem)
		key, err := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
		require.NoError(t, err)

		ca := &acme.Client{
			Key:          key,
			DirectoryURL: directory,
			HTTPClient:   &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}}},
		}

		_, err = ca.Register(t.Context(), &acme.Account{}, acme.AcceptTOS)
		require.NoError(t, err)
		cas = append(cas, ca)
	}

	const concurrency = 12
	start := time.Now()
	var clients sync.WaitGroup

	for worker := range concurrency {
		clients.Go(func() {
			for i := worker; i < *acmeIssuances; i += concurrency {
				a := APIClient{T: t, Node: c.Nodes[i%3], Token: token}
				assert.NoError(t, issueCertificate(t.Context(), a, cas[(i+1+i/3%2)%3], fmt.Sprintf("h%d.zone.test", i)), "certificate %d",
					i)
			}
		})
	}

	clients.Wait()
	t.Logf("%d certificates in %v", *acmeIssuances, time.Since(start).Round(time.Millisecond))
}

// issueCertificate obtains a certificate for a name with the DNS-01 challenge (RFC 8555 section
// 8.4).
func issueCertificate(ctx context.Context, a APIClient, ca *acme.Client, name string) error {
	ctx, cancel := context.WithTimeout(ctx, eidertest.Patience)
	defer cancel()

	order, err := ca.AuthorizeOrder(ctx, acme.DomainIDs(name))
	if err != nil {
		return fmt.Errorf("create order: %w", err)
	}
	authz, err := ca.GetAuthorization(ctx, order.AuthzURLs[0])
	if err != nil {
		return fmt.Errorf("get authorization: %w", err)
	}

	for _, challenge := range authz.Challenges {
		if challenge.Type != "dns-01" {
			continue
		}
		value, err := ca.DNS01ChallengeRecord(challenge.Token)
		if err != nil {
			return err
		}
		const format = `{"rrsets":[{"changetype":%q,"name":"_acme-challenge.%s.","type":"TXT","ttl":60,"records":[{"content":"\"%s\""}]}]}`
		const path = "/api/v1/servers/localhost/zones/zone.test?wait=all"
		if status, text, _ := a.DoWithRetry("PATCH", path, fmt.Sprintf(format, "REPLACE", name, value)); status != http.StatusNoContent {
			return fmt.Errorf("add challenge record: %d %s", status, text)
		}

		if _, err := ca.Accept(ctx, challenge); err != nil {
			return fmt.Errorf("accept challenge: %w", err)
		}
		if _, err := ca.WaitAuthorization(ctx, authz.URI); err != nil {
			return fmt.Errorf("wait for validation: %w", err)
		}
		if status, text, _ := a.DoWithRetry("PATCH", path, fmt.Sprintf(format, "DELETE", name, value)); status != http.StatusNoContent {
			return fmt.Errorf("delete challenge record: %d %s", status, text)
		}
	}

	if _, err = ca.WaitOrder(ctx, order.URI); err != nil {
		return fmt.Errorf("wait for order: %w", err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
	if err != nil {
		return err
	}
	request, err := x509.CreateCertificateRequest(crand.Reader, &x509.CertificateRequest{DNSNames: []string{name}}, key)
	if err != nil {
		return err
	}

	certs, _, err := ca.CreateCertFromOrder(ctx, order, request, true)
	if err != nil {
		return fmt.Errorf("finalize order: %w", err)
	}
	cert, err := x509.ParseCertificate(certs[0])
	if err != nil {
		return err
	}

	return cert.VerifyHostname(name)
}

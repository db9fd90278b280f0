package httpclient

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"syscall"
)

// localError is an error that this process has worded, so that it contains no text of a server.
type localError struct{ error }

func (e localError) Unwrap() error { return e.error }

// proxyStatusError is the status with which a proxy has refused to connect to a server.
type proxyStatusError int

func (e proxyStatusError) Error() string { return describeStatus(int(e)) }

// Explain says why a request has failed; "it" is the server. The errors of package http quote the
// URL and parts of the response, which can be secret. This text contains neither.
func Explain(err error) string {
	// Package http silently connects without a proxy that it cannot parse.
	for _, name := range []string{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy"} {
		if !isValidProxy(os.Getenv(name)) {
			return explainFailure(err) + "; " + name + " is ignored, since its URL is invalid: percent-encode its password"
		}
	}
	return explainFailure(err)
}

func isValidProxy(text string) bool {
	_, withScheme := url.Parse(text)
	_, withoutScheme := url.Parse("http://" + text)
	return withScheme == nil || withoutScheme == nil
}

func explainFailure(err error) string {
	if status, ok := errors.AsType[proxyStatusError](err); ok {
		return explainProxyRefusal(int(status))
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "proxyconnect" {
		return "cannot use the proxy of HTTPS_PROXY or HTTP_PROXY: " + explainFailure(failed.Err)
	}

	var (
		local       localError
		lookup      *net.DNSError
		certificate *tls.CertificateVerificationError
		errno       syscall.Errno
	)
	switch {
	case errors.As(err, &local):
		return local.Error()
	case errors.As(err, &lookup):
		return "its host name cannot be resolved"
	case errors.As(err, &certificate):
		return explainCertificate(certificate.Err)
	case errors.As(err, &errno):
		return "the connection failed: " + errno.Error()
	case isTimeout(err):
		return "it does not respond in time"
	}
	return "it closed the connection, or its response is invalid; check the scheme and the port of the URL"
}

// isTimeout reports whether any error in a chain is a timeout. A url.Error looks only at the next one.
func isTimeout(err error) bool {
	failed, ok := errors.AsType[net.Error](err)
	return ok && (failed.Timeout() || isTimeout(errors.Unwrap(failed)))
}

func explainCertificate(err error) string {
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, new(x509.HostnameError)):
		return "its certificate is for another name"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "its certificate has expired, or is not valid yet"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "its certificate is from an unknown CA; add that CA to this host or to " + extraCAEnv + ", and restart Eider"
	}
	return "its certificate is invalid"
}

func explainProxyRefusal(status int) string {
	refusal := "the proxy of HTTPS_PROXY responds with " + describeStatus(status)
	if status == http.StatusProxyAuthRequired {
		return refusal + "; write the proxy as http://USER:PASSWORD@HOST:PORT"
	}
	return refusal + "; allow the host at the proxy, or add it to NO_PROXY"
}

// ExplainStatus is Explain for the response to a request, if its status is an error.
func ExplainStatus(req *http.Request, status int) string {
	// Without TLS, a response of the proxy looks like one of the server.
	if proxy, _ := http.ProxyFromEnvironment(req); proxy != nil && req.URL.Scheme == "http" {
		return "it or the proxy of HTTP_PROXY responds with " + describeStatus(status)
	}
	return "it responds with " + describeStatus(status)
}

func describeStatus(status int) string {
	if http.StatusText(status) == "" {
		return fmt.Sprintf("status %d", status)
	}
	return fmt.Sprintf("status %d (%s)", status, http.StatusText(status))
}

package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
)

// CheckURL returns an error unless text is an HTTP or HTTPS URL without user, path, query and
// fragment.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || !isOrigin(u) {
		return fmt.Errorf("invalid URL %q: it must consist of scheme and host, such as \"https://dns.example.org\"", text)
	}
	return nil
}

func urlValue(to *string) value {
	return stringValue(to, `"https://dns.example.org"`).then(func(d *decoder, path string) {
		if err := CheckURL(*to); err != nil && *to != "" {
			d.problem("%s: %v", path, err)
		}
		*to = strings.TrimRight(*to, "/")
	})
}

// WebURL returns the URL of a node's web interface, such as "http://127.0.0.1:8080", or "" if it
// has none. A wildcard address becomes localhost.
func (c *Config) WebURL(n Node) string {
	host, port, err := net.SplitHostPort(n.HTTPLoc)
	if err != nil {
		return ""
	}
	if n.ExternalURL != "" {
		return n.ExternalURL
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host = "localhost"
	}
	scheme := "http://"
	if c.HTTPAuth || n.HTTPCert != "" {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port)
}

// isOrigin reports whether u consists only of an HTTP scheme and a host.
func isOrigin(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasResource := strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != ""
	return isHTTP && u.Host != "" && u.User == nil && !hasResource
}

package config

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Users who need a second factor to sign in with a password.
const (
	FactorAdmins   = "admins" // users with the role admin
	FactorEveryone = "everyone"
	factorOptional = "optional" // none; only used in the file
)

func secondFactorValue(to *string) value {
	return enumValue(to, factorOptional, FactorAdmins, FactorEveryone).then(func(*decoder, string) {
		if *to == factorOptional {
			*to = ""
		}
	})
}

// OpenID configures sign-in through an OpenID Connect identity provider.
type OpenID struct {
	Issuer     string // URL; empty disables OpenID
	ClientID   string
	SecretFile string            // contains the client secret
	Name       string            // claim with the user name
	Groups     string            // claim with the user's groups
	Scopes     []string          // requested in addition to openid
	Roles      map[string]string // by group: admin, read or rules
	Session    time.Duration     // session lifetime
}

const (
	openIDExample = `{"issuer": "https://id.example.org", "client_id": "eider", "secret_file": "openid.secret", ` +
		`"roles": {"dns-admins": "admin"}}`
	// maxSession limits the time until changes at the identity provider take effect.
	maxSession = 24 * time.Hour
	// DefaultSession is the default lifetime of an OpenID session.
	DefaultSession = 12 * time.Hour
	// MaxRoles is the maximum number of groups with a role.
	MaxRoles = 64
)

// openIDRoles are the valid roles, in order of precedence.
var openIDRoles = []string{"admin", "rules", "read"}

func (o *OpenID) value() value {
	defaults := OpenID{Name: "preferred_username", Groups: "groups", Scopes: []string{"profile", "email"}, Session: DefaultSession}
	return withDefaults(o, defaults, objectValue(openIDExample, fields{
		{"issuer", stringValue(&o.Issuer, `"https://id.example.org"`).required(openIDExample)},
		{"client_id", stringValue(&o.ClientID, `"eider"`).required(openIDExample)},
		{"secret_file", stringValue(&o.SecretFile, `"openid.secret"`).required(openIDExample)},
		{"name", stringValue(&o.Name, `"email"`)},
		{"groups", stringValue(&o.Groups, `"groups"`)},
		{"scopes", stringsValue(&o.Scopes, `not a list of scopes; for example ["profile", "groups"]`, nil)},
		{"roles", value{encoded: o.Roles, decode: o.decodeRoles}.required(openIDExample)},
		{"session", durationValue(&o.Session, "8h")},
	})).omitIf(o.Issuer == "").then(o.check)
}

func (o *OpenID) check(d *decoder, path string) {
	if o.Issuer != "" && !isSecureURL(o.Issuer) {
		d.problem("%s.issuer: %q is not an https URL; for example \"https://id.example.org\"", path, o.Issuer)
	}
	if o.Session > maxSession {
		d.problem("%s.session: %v is too long; the maximum is %v, since groups are only read at sign-in", path, o.Session, maxSession)
	}
}

// isSecureURL reports whether text is an https URL, or an http URL of a loopback host.
func isSecureURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}
	return u.Scheme == "https" || (u.Scheme == "http" && isLoopback(u.Hostname()))
}

func (o *OpenID) decodeRoles(d *decoder, path string, v any) {
	roles, ok := v.(*object)
	if !ok || len(roles.keys) == 0 || len(roles.keys) > MaxRoles {
		d.problem("%s: %s is not an object that maps 1 to %d groups to roles; for example {\"dns-admins\": \"admin\"}",
			path, describe(v), MaxRoles)
		return
	}
	o.Roles = map[string]string{}
	for _, group := range roles.keys {
		role, _ := roles.values[group].(string)
		if !slices.Contains(openIDRoles, role) {
			d.problem("%s: unknown role %s; valid roles: admin, read, rules", join(path, group), describe(roles.values[group]))
			continue
		}
		o.Roles[group] = role
	}
}

// RoleOf returns the highest role of the groups (admin, rules, read) and the groups that have a
// role. Users without a role cannot sign in.
func (o *OpenID) RoleOf(groups []string) (role string, matched []string) {
	best := len(openIDRoles)
	for _, group := range groups {
		if role, ok := o.Roles[group]; ok {
			matched = append(matched, group)
			best = min(best, slices.Index(openIDRoles, role))
		}
	}
	if best < len(openIDRoles) {
		role = openIDRoles[best]
	}
	return role, matched
}

// Equal reports whether o and other are equal.
func (o *OpenID) Equal(other *OpenID) bool {
	sameClient := o.Issuer == other.Issuer && o.ClientID == other.ClientID && o.SecretFile == other.SecretFile
	sameClaims := o.Name == other.Name && o.Groups == other.Groups && slices.Equal(o.Scopes, other.Scopes)
	sameAccess := o.Session == other.Session && maps.Equal(o.Roles, other.Roles)
	return sameClient && sameClaims && sameAccess
}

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
	if ip, err := netip.ParseAddr(host); host == "" || (err == nil && ip.IsUnspecified()) {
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
	hasPlainHost := u.Host != "" && u.User == nil
	return isHTTP && hasPlainHost && !hasResource
}

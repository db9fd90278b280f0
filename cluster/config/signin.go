package config

import (
	"maps"
	"net/url"
	"slices"
	"time"
)

// Users who need a second factor to sign in with a password.
const (
	FactorAdmins   = "admins" // users with the role admin
	FactorEveryone = "everyone"
	factorOptional = "optional" // none; only used in the file
)

func (d *decoder) secondFactor(to *string) func(string, any) {
	return func(path string, v any) {
		switch v {
		case factorOptional:
			*to = ""
		case FactorAdmins, FactorEveryone:
			*to = v.(string)
		default:
			d.problem("%s: %s is not one of \"optional\", \"admins\", \"everyone\"", path, describe(v))
		}
	}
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
	openIDExample = `{"issuer": "https://id.example.org", "client_id": "eider", "secret_file": "openid.secret", "roles": {"dns-admins": "admin"}}`
	// maxSession limits the time until changes at the identity provider take effect.
	maxSession = 24 * time.Hour
	// DefaultSession is the default lifetime of an OpenID session.
	DefaultSession = 12 * time.Hour
	// MaxRoles is the maximum number of groups with a role.
	MaxRoles = 64
)

// openIDRoles are the valid roles, in order of precedence.
var openIDRoles = []string{"admin", "rules", "read"}

func (d *decoder) openID(path string, v any, to *OpenID) {
	*to = OpenID{Name: "preferred_username", Groups: "groups", Scopes: []string{"profile", "email"}, Session: DefaultSession}
	d.sub(path, v, openIDExample, []field{
		{"issuer", d.string(&to.Issuer, `"https://id.example.org"`)},
		{"client_id", d.string(&to.ClientID, `"eider"`)},
		{"secret_file", d.string(&to.SecretFile, `"openid.secret"`)},
		{"name", d.string(&to.Name, `"email"`)},
		{"groups", d.string(&to.Groups, `"groups"`)},
		{"scopes", func(path string, v any) {
			if to.Scopes = oneOrMore(v); to.Scopes == nil {
				d.problem("%s: %s is not a list of scopes; for example [\"profile\", \"groups\"]", path, describe(v))
			}
		}},
		{"session", d.duration(&to.Session, "8h")},
		{"roles", func(path string, v any) { d.roles(path, v, to) }},
	})
	o, ok := v.(*object)
	if !ok {
		return
	}
	for _, key := range []string{"issuer", "client_id", "secret_file", "roles"} {
		if o.values[key] == nil {
			d.problem("%s.%s: missing; for example %s", path, key, openIDExample)
		}
	}
	u, err := url.Parse(to.Issuer)
	if to.Issuer != "" && (err != nil || u.Host == "" || u.Scheme != "https" && !(u.Scheme == "http" && isLoopback(u.Hostname()))) {
		d.problem("%s.issuer: %q is not an https URL; for example \"https://id.example.org\"", path, to.Issuer)
	}
	if to.Session > maxSession {
		d.problem("%s.session: %v is too long; the maximum is %v, since groups are only read at sign-in", path, to.Session, maxSession)
	}
}

func (d *decoder) roles(path string, v any, to *OpenID) {
	o, ok := v.(*object)
	if !ok || len(o.keys) == 0 || len(o.keys) > MaxRoles {
		d.problem("%s: %s is not an object that maps 1 to %d groups to roles; for example {\"dns-admins\": \"admin\"}", path, describe(v), MaxRoles)
		return
	}
	to.Roles = map[string]string{}
	for _, group := range o.keys {
		role, _ := o.values[group].(string)
		if !slices.Contains(openIDRoles, role) {
			d.problem("%s: unknown role %s; valid roles: admin, read, rules", join(path, group), describe(o.values[group]))
			continue
		}
		to.Roles[group] = role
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
	return o.Issuer == other.Issuer && o.ClientID == other.ClientID && o.SecretFile == other.SecretFile && o.Name == other.Name && o.Groups == other.Groups &&
		o.Session == other.Session && slices.Equal(o.Scopes, other.Scopes) && maps.Equal(o.Roles, other.Roles)
}

// openID is the JSON form of OpenID.
type openID struct {
	Issuer     string            `json:"issuer"`
	ClientID   string            `json:"client_id"`
	SecretFile string            `json:"secret_file"`
	Name       string            `json:"name"`
	Groups     string            `json:"groups"`
	Scopes     []string          `json:"scopes"`
	Roles      map[string]string `json:"roles"`
	Session    string            `json:"session"`
}

func (o *OpenID) json() *openID {
	if o.Issuer == "" {
		return nil
	}
	return &openID{o.Issuer, o.ClientID, o.SecretFile, o.Name, o.Groups, o.Scopes, o.Roles, o.Session.String()}
}

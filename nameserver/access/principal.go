package access

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/eider-dns/eider/store/record"
)

// Principal is the name of a Kerberos client with its realm, such as PC1$@EXAMPLE.COM. In a rule, it
// may also be one of two patterns: *$@REALM for all machine accounts of Active Directory, and
// host/*@REALM for all host principals.
type Principal string

// The patterns, without a realm.
const (
	AnyMachineAccount = "*$"
	AnyHostPrincipal  = hostService + "*"
)

const hostService = "host/"

func (p Principal) split() (name, realm string) {
	name, realm, _ = strings.Cut(string(p), "@")
	return name, realm
}

// Realm returns the realm, or "" if there is none.
func (p Principal) Realm() string {
	_, realm := p.split()
	return realm
}

// pattern returns the pattern that matches p, or "" if p is not a machine.
func (p Principal) pattern() Principal {
	switch name, realm := p.split(); {
	case strings.HasSuffix(name, "$") && !strings.ContainsAny(name[:len(name)-1], "/$"):
		return Principal(AnyMachineAccount + "@" + realm)
	case strings.HasPrefix(name, hostService) && strings.Count(name, "/") == 1:
		return Principal(AnyHostPrincipal + "@" + realm)
	}
	return ""
}

// Author returns the author of the changes of a principal, for the history and the audit log.
func (p Principal) Author() string { return record.EscapeAuthor("principal " + string(p)) }

// IsPattern reports whether p is one of the two patterns.
func (p Principal) IsPattern() bool { return p != "" && p == p.pattern() }

// Canonical returns the form that rules and owners compare. A domain controller issues tickets for a
// machine account in the case that the client has requested, so its ASCII letters become upper case.
func (p Principal) Canonical() Principal {
	name, realm := p.split()
	if !strings.HasPrefix(string(p.pattern()), AnyMachineAccount) {
		return p
	}
	upper := func(c rune) rune {
		if c > unicode.MaxASCII {
			return c
		}
		return unicode.ToUpper(c)
	}
	return Principal(strings.Map(upper, name) + "@" + realm)
}

// Host returns the domain name that MatchSelf means for a machine: pc1.example.com for
// PC1$@EXAMPLE.COM, and for host/pc1.example.com in any realm. It is empty for other principals, and
// if the result is not a valid host name.
func (p Principal) Host() record.Name {
	name, realm := p.split()
	text, isHostPrincipal := strings.CutPrefix(name, hostService)
	if !isHostPrincipal {
		account, isMachine := strings.CutSuffix(name, "$")
		if !isMachine || strings.Contains(account, ".") {
			return ""
		}
		text = account + "." + realm
	}

	host := TokenHost(text)
	hasUnderscoreLabel := strings.Contains("."+text, "._")
	if host == "" || hasUnderscoreLabel {
		return ""
	}
	if strings.ContainsFunc(text, isInvalidInHostName) || host.IsReverse() {
		return ""
	}
	return host.Lower()
}

// isInvalidInHostName reports whether c is anything but an ASCII letter or digit, '-', '_' or '.'.
func isInvalidInHostName(c rune) bool {
	if c > unicode.MaxASCII {
		return true
	}
	return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("-_.", c)
}

// UsesKerberos reports whether the rule applies to messages with GSS-TSIG.
func (r *Rule) UsesKerberos() bool { return r.Principal != "" || r.Realm != "" }

// KerberosRealm returns the realm of the rule's clients, or "".
func (r *Rule) KerberosRealm() string {
	if r.Realm != "" {
		return r.Realm
	}
	return r.Principal.Realm()
}

func (r *Rule) isMachineSelf() bool { return r.Match == MatchSelf && r.UsesKerberos() }

func (r *Rule) matchesKerberos(p Principal) bool {
	if p == "" {
		return false
	}
	if r.Realm == p.Realm() {
		return true
	}
	return r.Principal != "" && (r.Principal == p || r.Principal == p.pattern())
}

// isForOwnPTRs reports whether the rule lets machines write PTR records that point to their own names.
func (r *Rule) isForOwnPTRs() bool {
	return r.isMachineSelf() && (len(r.Types) == 0 || slices.Contains(r.Types, record.TypePTR))
}

// coversOwnPTRs is isForOwnPTRs for a name, which must be that of an address.
func (r *Rule) coversOwnPTRs(name record.Name) bool {
	if !r.isForOwnPTRs() {
		return false
	}
	_, isAddress := name.ReverseAddress()
	return isAddress
}

// coversMachineAt reports whether a rule with MatchSelf lets any machine write an RRset.
func (r *Rule) coversMachineAt(name record.Name, t record.Type) bool {
	host := strings.TrimSuffix(name.String(), ".")
	realm := r.KerberosRealm()
	label, _, _ := strings.Cut(host, ".")
	machines := []Principal{r.Principal, Principal(hostService + host + "@" + realm), Principal(label + "$@" + realm).Canonical()}
	return (t == record.TypePTR && r.coversOwnPTRs(name)) || slices.ContainsFunc(machines, func(p Principal) bool {
		return r.matchesKerberos(p) && r.coversRRset(Client{Principal: p}, name, t)
	})
}

// checkKerberos returns an error if the principal, the realm or an option for them is invalid.
func (r *Rule) checkKerberos() error {
	name, realm := r.Principal.split()
	isInvalid := func(text, special string) bool {
		isSpecial := func(c rune) bool { return !unicode.IsPrint(c) || strings.ContainsRune(special, c) }
		return text == "" || strings.ContainsFunc(text, isSpecial) || strings.TrimSpace(text) != text
	}
	switch {
	case r.ReplacePTR && (!r.Own || !r.isForOwnPTRs()):
		return errors.New("--replace-ptr needs a rule for the PTR records of machines; add --realm REALM --name self --type PTR --own")
	case !r.UsesKerberos():
		return nil
	case r.Allow != Update:
		return errors.New("a rule for a principal or realm can only allow updates; use --allow update")
	case len(r.Principal)+len(r.Realm) > MaxPrincipal:
		return fmt.Errorf("the principal or realm is too long: at most %d bytes", MaxPrincipal)
	case r.Realm != "" && isInvalid(r.Realm, `@/\*, `):
		return fmt.Errorf("invalid realm %q; specify one, for example EXAMPLE.COM", r.Realm)
	case r.Realm != "":
		return nil
	case isInvalid(realm, `@/\*, `), isInvalid(name, `\`):
		return fmt.Errorf("invalid principal %q; use NAME@REALM, in single quotes if it has a $, for example 'DC1$@EXAMPLE.COM'",
			r.Principal)
	case r.Principal.IsPattern():
		return nil
	case strings.Contains(name, "*"):
		return fmt.Errorf("invalid principal %q; the only patterns are '*$@REALM' and 'host/*@REALM'; for all principals, use --realm",
			r.Principal)
	case r.Match == MatchSelf && r.Principal.Host() == "":
		return fmt.Errorf("self means the name of a machine, but %q is neither NAME$@REALM nor host/NAME@REALM; give the name instead",
			r.Principal)
	}
	return nil
}

// KnowsPrincipal reports whether any rule names a principal, its pattern or its realm.
func (s *Snapshot) KnowsPrincipal(p Principal) bool {
	return s.all().any(&Client{Principal: p}, func(r *Rule) bool { return r.matchesKerberos(p) })
}

// ExpectsKerberos reports whether a zone has a rule for a principal or a realm.
func (s *Snapshot) ExpectsKerberos(zone record.Name) bool {
	return s.rules[zone.Lower()].usesKerberos() || s.rules[EveryZone].usesKerberos()
}

// AllowsOwnPTR reports whether a machine may write PTR records at a name, if these point to its own
// name. mayReplace reports whether such a rule has ReplacePTR. The caller checks the data.
func (s *Snapshot) AllowsOwnPTR(client Client, zone, name record.Name) (allowed, mayReplace bool) {
	s.anyRule(&client, zone, func(r *Rule) bool {
		if r.allowsClient(client, Update) && r.coversOwnPTRs(name) && client.Principal.Host() != "" {
			allowed = true
			mayReplace = r.ReplacePTR
		}
		return mayReplace
	})
	return allowed, mayReplace
}

// ListedTypes returns the types that the rules for a client's updates of a name list, in ascending
// order. It includes PTR if AllowsOwnPTR allows the name.
func (s *Snapshot) ListedTypes(client Client, zone, name record.Name) (types []record.Type) {
	s.anyRule(&client, zone, func(r *Rule) bool {
		if r.allowsClient(client, Update) && r.coversName(client, name) {
			types = append(types, r.Types...)
		}
		return false
	})
	if allowed, _ := s.AllowsOwnPTR(client, zone, name); allowed {
		types = append(types, record.TypePTR)
	}
	slices.Sort(types)
	return slices.Compact(types)
}

// KeytabEntry is one key version of a service, without its keys.
type KeytabEntry struct {
	Principal string   `json:"principal"`
	Version   uint32   `json:"kvno"`
	Types     []string `json:"encryption_types"`
	Usable    bool     `json:"usable"` // the node that was queried can decrypt it
}

// ImportResult describes the import of a keytab.
type ImportResult struct {
	Index   uint64          `json:"index"`
	Entries []ImportedEntry `json:"entries"`
	Skipped []string        `json:"skipped"` // describes the keys that the cluster does not store
}

// ImportedEntry is an entry of an imported keytab.
type ImportedEntry struct {
	KeytabEntry
	Outcome string `json:"outcome"` // added, replaced or unchanged
}

// RefusedClient is the latest client that was refused for one cause.
type RefusedClient struct {
	Cause  string    `json:"cause"`
	From   string    `json:"from"`
	Time   time.Time `json:"time"`
	Why    string    `json:"why"`
	Remedy string    `json:"remedy"`
}

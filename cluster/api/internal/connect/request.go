package connect

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// maxNames is the maximum number of names in a request.
const maxNames = 100

// request is a valid client.ConnectRequest.
type request struct {
	Client
	names       []record.Name
	secondary   netip.AddrPort // the address for NOTIFY; only set for a secondary
	kind        string         // of the credential, such as kindToken, kindKey or kindUser
	credential  string         // the name of the token, key or user
	key         record.Name    // the credential, if it is a key
	life        string         // lifetime of a token, for accounts.ParseLifetime
	formerRules []int          // IDs of the rules of an earlier token or user that new ones replace; set by matchRules
	needsTLS    bool           // an existing rule allows only TLS; set by matchRules
	isKnownUser bool           // the colleague has an account already; set by findUser

	server     endpoint // given by the user; its host is empty otherwise
	serverText string   // the same, as it was typed
	hasHooks   bool

	isCredentialChosen bool // the user has named the credential, or confirmed its default

	allZones  bool // names is empty until the catalog is known
	isCatalog bool // the name is that of a catalog, whose members the secondary gets, too
}

// invalid returns an error about a field of the request.
func invalid(field, format string, a ...any) error {
	return operator.InLabeledField(field, fmt.Errorf(format, a...))
}

// parseRequest validates a request, and fills in the defaults.
func parseRequest(in client.ConnectRequest) (*request, error) {
	i := slices.IndexFunc(Clients, func(c Client) bool { return strings.EqualFold(c.ID, in.Client) })
	if i < 0 {
		var ids []string
		for _, c := range Clients {
			ids = append(ids, c.ID)
		}
		return nil, operator.InField("client", fmt.Errorf("unknown client %.40q; valid clients: %s", in.Client, strings.Join(ids, ", ")))
	}

	r := &request{Client: Clients[i], kind: grants[Clients[i].Purpose].kind, life: cmp.Or(in.Life, "never")}
	lifetime, err := accounts.ParseLifetime(r.life)
	switch {
	case err != nil:
		return nil, operator.InLabeledField("life", err)
	case lifetime != 0 && r.kind != kindToken:
		return nil, operator.InField("life", fmt.Errorf("%s gets a %s, and only tokens can expire; omit the duration", r.ID, r.kind))
	}

	if err := cmp.Or(r.parseScope(in), r.parseAddress(in.Address), r.parseServer(in)); err != nil {
		return nil, err
	}

	r.serverText = in.Server
	r.isCredentialChosen = in.Credential != "" || in.SameInstance
	return r, r.parseCredential(in.Credential)
}

// parseScope parses what the client gets access to: names or, for a secondary, a catalog or all zones.
func (r *request) parseScope(in client.ConnectRequest) error {
	r.allZones = in.AllZones
	r.isCatalog = in.AllZones || in.Catalog != ""

	switch {
	case in.After != "" && !r.allZones:
		return invalid("after", "only a request for all zones can be continued; omit it")
	case !r.isCatalog:
		return r.parseNames(in.Names)
	case r.Purpose != forSecondary:
		return invalid("names", "only a secondary gets all zones or a catalog; %s needs a name", r.ID)
	case len(in.Names) > 0 || (in.AllZones && in.Catalog != ""):
		return invalid("names", "a secondary gets either a zone, a catalog or all zones; give only one of them")
	case in.AllZones:
		return nil
	}
	return r.parseNames([]string{in.Catalog})
}

// parseNames adds the names to r.names, in lower case and without duplicates.
func (r *request) parseNames(texts []string) error {
	limit := 1
	if r.Purpose == forCertificates || r.Purpose == forColleague {
		limit = maxNames
	}
	switch {
	case len(texts) == 0 || slices.Contains(texts, ""):
		return invalid("names", "a name is missing; for example www.example.org")
	case len(texts) > limit:
		return invalid("names", "%s takes at most %s; connect it again for the others", r.ID, phrase.Count(limit, "name"))
	}

	for _, text := range texts {
		if r.Purpose == forCertificates { // a wildcard has the challenge of its parent (RFC 8555 section 7.1.3)
			text = strings.TrimPrefix(text, "*.")
		}
		name, err := zonefile.ParseName(text)
		if err != nil {
			return operator.InLabeledField("names", err)
		}

		name = name.Lower()
		if err := r.checkName(name); err != nil {
			return err
		}
		if !slices.Contains(r.names, name) {
			r.names = append(r.names, name)
		}
	}
	return nil
}

// checkName refuses the valid names that would give the client a useless rule.
func (r *request) checkName(name record.Name) error {
	switch {
	case strings.Contains(name.String(), ",") || strings.Contains(name.String(), "://"):
		return invalid("names", "%v is a list or a URL; give only names, separated by spaces", name)
	case name.Wildcard() && grants[r.Purpose].rule.Match == access.MatchSubtree:
		return invalid("names", "%s gets a name and all names below it; omit the \"*.\" of %v", r.ID, name)
	case r.Purpose == forAddress && (name.Labels() < 2 || strings.Contains(escape(name), `\`)):
		return invalid("names", "%v is not a host name that a router can send; for example home.example.org", name)
	}
	return nil
}

// parseAddress sets r.secondary. Only a secondary has an address, and it must have one.
func (r *request) parseAddress(text string) error {
	if r.Purpose != forSecondary {
		if text != "" {
			return invalid("address", "only a secondary has an address; omit it")
		}
		return nil
	}

	if text == "" {
		return invalid("address", "a secondary needs its IP address for NOTIFY; for example --address 192.0.2.53")
	}

	s, err := notify.Parse(text)
	isOneAddress := len(s.Targets) == 1 && s.Targets[0].Key == "" && !s.Only
	if err != nil || !isOneAddress {
		return invalid("address", "invalid IP address %.60q; for example 192.0.2.53, or 192.0.2.53@5353 with a port", text)
	}
	r.secondary = s.Targets[0].Addr
	return nil
}

// plainName matches the names that need no quotes in any configuration, and are valid in Kubernetes.
var plainName = lazy.Regexp(`^[a-z][a-z0-9]*((\.|-+)[a-z0-9]+)*$`)

// separators matches what defaultCredential replaces by a hyphen.
var separators = lazy.Regexp(`[^a-z0-9]+`)

func isPlain(name string) bool { return len(name) <= tokens.MaxName && plainName().MatchString(name) }

// parseCredential sets the name of the credential. parseScope and parseAddress must have run, since
// the default name depends on their results.
func (r *request) parseCredential(name string) (err error) {
	if r.kind == kindUser {
		r.credential = name
		if name == "" {
			return invalid("credential", "a colleague needs a user name; for example --credential bob@example.org")
		}
		return nil
	}

	r.credential = cmp.Or(name, r.defaultCredential())
	if !isPlain(r.credential) {
		return invalid("credential", "invalid name %.80q; start with a letter, and use up to %d lower-case letters, digits, '.' and '-'",
			name, tokens.MaxName)
	}

	if r.kind == kindKey {
		r.key, err = record.ParseName(r.credential)
	}
	return err
}

// defaultCredential returns a name that differs for each client, first name and secondary. It has no
// dot: a rule with the owner "self" would let a token that is named like a host change that name.
func (r *request) defaultCredential() string {
	full := r.ID + ".all.zones."
	if !r.allZones {
		full = r.ID + "." + r.names[0].String()
	}
	if r.secondary.IsValid() {
		full += notify.Target{Addr: r.secondary}.String()
	}
	full = strings.TrimSuffix(full, ".")

	name := separators().ReplaceAllString(full, "-")
	if isPlain(full) && !strings.Contains(full[len(r.ID):], "-") {
		return name
	}

	// A hash tells apart the names that are simplified alike, such as a.b and a-b. The name is
	// shortened to leave room for a hyphen and two hex digits for each byte of the hash.
	const hashSize = 3 // bytes
	sum := sha256.Sum256([]byte(full))
	return fmt.Sprintf("%s-%x", strings.TrimRight(name[:min(len(name), tokens.MaxName-2*hashSize-1)], "-"), sum[:hashSize])
}

package api

import (
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// maxDynDNSHosts is the maximum number of host names in a request, as in the original protocol.
const maxDynDNSHosts = 20

// dynDNSRequest is the content of a DynDNS2 request.
type dynDNSRequest struct {
	hosts     []string     // as sent; not yet validated, and never empty
	addresses []netip.Addr // sorted, so IPv4 comes first
	warnings  []string     // about addresses that are not published
}

// addressParameters are the parameters with the addresses of the hosts.
var addressParameters = []string{"myip", "myipv6", "myipv4", "myip6", "ip"}

// maxDynDNSWarnings is the maximum number of warnings about a request.
const maxDynDNSWarnings = 4

// unsupportedDynDNSOptions are parameters that request something else than new addresses. Clients send
// them with values that switch them off. Other parameters are ignored, except for dry runs.
var unsupportedDynDNSOptions = []string{"offline", "wildcard", "mx", "backmx"}

// parseDynDNSRequest parses the query of a request. from is the address of the client, or else
// errFrom is the reason why it is unknown. Errors repeat no value, which might be a misplaced token.
func parseDynDNSRequest(rawQuery string, from netip.Addr, errFrom error) (r dynDNSRequest, err error) {
	query, err := url.ParseQuery(rawQuery)
	if err != nil {
		return r, dynDNSErrorf(replyBadAgent, "invalid query; separate parameters with & and escape %% and ; in values")
	}

	isOn := func(value string) bool { return !parameters.IsFalse(value) && !strings.EqualFold(value, "nochg") }
	for _, name := range slices.Sorted(maps.Keys(query)) {
		isUnsupported := slices.Contains(unsupportedDynDNSOptions, name) || parameters.ResemblesDryRun(name)
		if isUnsupported && slices.ContainsFunc(splitValues(query[name]), isOn) {
			return r, dynDNSErrorf(replyUnsupported, "the option %s is not supported; switch it off", name)
		}
	}

	r.hosts = splitValues(query["hostname"])
	switch {
	case len(r.hosts) == 0:
		return r, dynDNSErrorf(replyNotFQDN, "the parameter hostname is missing; for example hostname=home.example.com")
	case len(r.hosts) > maxDynDNSHosts:
		return r, dynDNSErrorf(replyNumHost, "%d host names; send at most %d in a request", len(r.hosts), maxDynDNSHosts)
	}

	r.warnAboutIgnoredAddresses(query)
	given, err := parseDynDNSAddresses(query)
	switch {
	case err != nil:
		return r, err
	case len(given) == 0 && errFrom != nil:
		return r, errFrom
	case len(given) == 0:
		given = []netip.Addr{from}
	}

	for _, a := range given {
		if a.IsLinkLocalUnicast() {
			r.warn("link-local addresses are not published")
		} else if !a.IsUnspecified() { // routers send 0.0.0.0 or :: if they have no address of that family
			r.addresses = append(r.addresses, a)
		}
	}
	if len(r.addresses) == 0 {
		return r, dynDNSErrorf(replyBadAgent, "all addresses are link-local, 0.0.0.0 or ::; send another one, for example myip=192.0.2.1")
	}

	slices.SortFunc(r.addresses, netip.Addr.Compare)
	r.addresses = slices.Compact(r.addresses)
	return r, nil
}

// parseDynDNSAddresses returns the addresses in the addressParameters of a query.
func parseDynDNSAddresses(query url.Values) (addresses []netip.Addr, err error) {
	for _, name := range addressParameters {
		// The URLs of other providers have words such as auto or preserve in their own parameters.
		allowsWords := name != "myip" && name != "myipv6"
		for _, text := range splitValues(query[name]) {
			if allowsWords && !strings.ContainsAny(text, ".:") {
				continue
			}

			a, err := netip.ParseAddr(text)
			a = a.Unmap()
			isGroup := a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}) // or broadcast
			hasMisplacedZone := a.Zone() != "" && !a.IsLinkLocalUnicast()                   // an IPv6 zone, as in fe80::1%eth0
			if err != nil || isGroup || hasMisplacedZone {
				return nil, dynDNSErrorf(replyBadAgent, "%s: invalid address of a host; for example myip=192.0.2.1,2001:db8::1", name)
			}
			addresses = append(addresses, a)
		}
	}
	return addresses, nil
}

// warnAboutIgnoredAddresses adds a warning for each unknown parameter that holds an address.
func (r *dynDNSRequest) warnAboutIgnoredAddresses(query url.Values) {
	isAddress := func(text string) bool {
		address, _, _ := strings.Cut(text, "/")
		_, err := netip.ParseAddr(address)
		return err == nil
	}

	for _, name := range slices.Sorted(maps.Keys(query)) {
		if name != "hostname" && !slices.Contains(addressParameters, name) && slices.ContainsFunc(splitValues(query[name]), isAddress) {
			r.warn(fmt.Sprintf("the address in the unknown parameter %.20q is ignored; send it in myip", name))
		}
	}
}

// warn adds a warning, unless it is a duplicate or the request has maxDynDNSWarnings already.
func (r *dynDNSRequest) warn(text string) {
	if len(r.warnings) < maxDynDNSWarnings && !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}

// splitValues returns the items of comma-separated lists. Routers leave an item empty if they have no
// address of its family.
func splitValues(lists []string) []string {
	return strings.FieldsFunc(strings.Join(lists, ","), func(c rune) bool { return c == ',' || c == ' ' })
}

// parseDynDNSHost parses one host name of a request.
func parseDynDNSHost(text string) (record.Name, error) {
	name, err := zonefile.ParseName(text)
	isInvalid := func(c rune) bool { return c < ' ' || strings.ContainsRune(`\@:/<>"'`, c) }
	if err != nil || !strings.Contains(strings.TrimSuffix(text, "."), ".") || strings.ContainsFunc(text, isInvalid) {
		return "", dynDNSErrorf(replyNotFQDN, "hostname: invalid or incomplete name; for example home.example.com")
	}
	return name, nil
}

// addressText returns the addresses as they appear in a reply.
func (r *dynDNSRequest) addressText() string {
	var texts []string
	for _, a := range r.addresses {
		texts = append(texts, a.String())
	}
	return strings.Join(texts, ",")
}

// dynDNSError is a failure with its reply.
type dynDNSError struct{ reply, reason string }

func (e *dynDNSError) Error() string { return e.reason }

func dynDNSErrorf(reply, format string, args ...any) error {
	return &dynDNSError{reply, fmt.Sprintf(format, args...)}
}

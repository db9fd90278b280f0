package secondary

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// MaxPrimaries limits the primaries of a zone.
const MaxPrimaries = 16

// dnsPort is the default port.
const dnsPort = 53

// Primary is a server from which a zone is transferred.
type Primary struct {
	Addr netip.AddrPort
	Key  record.Name // name of the TSIG key in lower case; empty if messages are unsigned
	TLS  bool        // use TLS (RFC 9103)
	// Server authenticates the primary over TLS: the name in its certificate, or pinPrefix and the
	// SHA-256 hash of its key. If empty, any server is accepted.
	Server string
}

// port returns the default port.
func (p Primary) port() uint16 {
	if p.TLS {
		return tlsPort
	}
	return dnsPort
}

// String returns the primary in the format of ParsePrimary.
func (p Primary) String() string {
	text := p.Addr.Addr().String()
	if p.TLS {
		text = schemeTLS + text
	}
	if p.Addr.Port() != p.port() {
		text += "@" + strconv.Itoa(int(p.Addr.Port()))
	}
	if p.Key != "" {
		text += "%" + strings.TrimSuffix(p.Key.String(), ".")
	}
	if p.Server != "" {
		text += "#" + p.Server
	}
	return text
}

// ParsePrimary parses ADDR[@PORT][%KEY] or tls://ADDR[@PORT][%KEY][#SERVER]. It also accepts
// ADDR:PORT.
func ParsePrimary(s string) (p Primary, err error) {
	text, isTLS := strings.CutPrefix(s, schemeTLS)
	p.TLS = isTLS
	server := ""
	hasServer := false
	if isTLS {
		text, server, hasServer = strings.Cut(text, "#")
	}

	text, key, signed := strings.Cut(text, "%")

	invalid := func(what string) (Primary, error) {
		return Primary{}, fmt.Errorf("invalid primary %.80q: %s; "+
			"expected for example 192.0.2.1, 192.0.2.1@5353, 2001:db8::1%%transfer-key, tls://192.0.2.1#ns1.example.net",
			s, what)
	}

	if p.Addr, err = usertext.ParseServer(text, p.port()); err != nil {
		return invalid(err.Error())
	}

	if signed {
		if p.Key, err = record.ParseName(key); err != nil {
			return invalid("invalid key name")
		}
	}
	if hasServer {
		if p.Server, err = parseServer(server); err != nil {
			return invalid(err.Error())
		}
	}

	p.Key = p.Key.Lower()
	return p, nil
}

// ParsePrimaries parses a comma-separated list.
func ParsePrimaries(s string) (list []Primary, err error) {
	for part := range strings.SplitSeq(s, ",") {
		p, err := ParsePrimary(strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}
		list = append(list, p)
	}
	return list, checkPrimaries(list)
}

// FormatPrimaries returns the list in the format of ParsePrimaries.
func FormatPrimaries(list []Primary) string {
	texts := make([]string, len(list))
	for i, p := range list {
		texts[i] = p.String()
	}
	return strings.Join(texts, ",")
}

func checkPrimaries(list []Primary) error {
	if len(list) == 0 || len(list) > MaxPrimaries {
		return fmt.Errorf("invalid number of primaries: %d; a secondary zone has from 1 to %d", len(list), MaxPrimaries)
	}
	return nil
}

// errSetting is wrapped by errors about a value that this release cannot read.
var errSetting = errors.New("in an unknown format")

// settingJSON is the stored value of record.ZoneSecondary.
type settingJSON struct {
	Primaries []string `json:"primaries"`
}

// EncodePrimaries returns the stored value of record.ZoneSecondary.
func EncodePrimaries(list []Primary) ([]byte, error) {
	if err := checkPrimaries(list); err != nil {
		return nil, err
	}
	var j settingJSON
	for _, p := range list {
		j.Primaries = append(j.Primaries, p.String())
	}
	return json.Marshal(j)
}

// DecodePrimaries parses the stored value of record.ZoneSecondary.
func DecodePrimaries(value []byte) (list []Primary, err error) {
	var j settingJSON
	if err := json.Unmarshal(value, &j); err != nil {
		return nil, fmt.Errorf("the primaries are %w: %w", errSetting, err)
	}
	for _, text := range j.Primaries {
		p, err := ParsePrimary(text)
		if err != nil {
			return nil, err
		}
		list = append(list, p)
	}
	return list, checkPrimaries(list)
}

// Refreshed is the value of record.ZoneRefresh: when a primary last confirmed the version of the
// zone, and when that expires (RFC 1035 section 3.3.13). Times are Unix seconds.
type Refreshed struct {
	Checked int64  `json:"checked"`
	Expires int64  `json:"expires"`
	Primary string `json:"primary"` // the primary that responded
	// Former is set while no transfer has succeeded since the zone became a secondary zone. The zone
	// still has its content as a primary zone.
	Former bool `json:"former,omitempty"`
}

// author returns the author of transferred changes in the zone's history.
func (r *Refreshed) author() string { return record.Author("primary " + r.Primary) }

// isFromRemovedPrimary reports whether a value of record.ZoneSecondary lacks the primary that responded.
// Another key counts as another primary, since it may select another view.
func (r *Refreshed) isFromRemovedPrimary(setting []byte) bool {
	source, err := ParsePrimary(r.Primary)
	if err != nil { // none has responded
		return false
	}

	primaries, _ := DecodePrimaries(setting) // a zone with invalid ones is not refreshed
	return !slices.ContainsFunc(primaries, func(p Primary) bool { return p.Addr == source.Addr && p.Key == source.Key })
}

func (r *Refreshed) encode() []byte {
	b, _ := json.Marshal(r) // cannot fail
	return b
}

// DecodeRefreshed parses the value of record.ZoneRefresh; ok is false if there is none.
func DecodeRefreshed(value []byte) (r Refreshed, ok bool) {
	return r, len(value) > 0 && json.Unmarshal(value, &r) == nil
}

// Restored returns the value for a zone that is restored from a backup which contains this value.
// The zone keeps its expiration time, but counts as never transferred, since the primary's serial
// may have changed. nil stays nil: a former primary zone is served until its first refresh.
func Restored(value []byte) []byte {
	r, ok := DecodeRefreshed(value)
	if !ok {
		return nil
	}
	return (&Refreshed{Expires: r.Expires, Former: r.Former}).encode()
}

// Create returns the ops that create an empty secondary zone, which counts as expired until its
// first transfer. setting is the value of record.ZoneSecondary.
func Create(apex record.Name, setting []byte) []record.Op {
	return []record.Op{
		record.CreateZoneOp(apex, 0, [][]byte{[]byte(record.PlaceholderSOA), []byte(record.Root)}),
		record.SetZoneSettingOp(apex, record.ZoneSecondary, setting),
		record.SetZoneSettingOp(apex, record.ZoneRefresh, (&Refreshed{}).encode()),
	}
}

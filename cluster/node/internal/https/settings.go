// Package https implements `eider https` in a node: the stored settings, the listener, and the records
// that the name and its certificate need. It must not depend on Raft.
package https

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/node/internal/acmecert"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Values of settings.serve.
const (
	serveWeb    = "web"
	serveDynDNS = "dyndns"
	serveNone   = "none"
)

const (
	defaultPort = "443"
	// eabKeyName is the key of the setting, and the additional data of its encryption.
	eabKeyName = replicated.HTTPSPrefix + "eab_key" + replicated.SealedSuffix
	// previousKey has the earlier names that keep their addresses until the nodes have new certificates.
	previousKey = replicated.HTTPSPrefix + "previous_names"
)

// settings are the stored values, except for the encrypted key and the previous names.
type settings struct {
	revision  string // differs after each `eider https enable`
	name      string // may be empty with the cluster's CA
	port      string
	allow     string // prefixes, separated by commas; empty: all clients
	serve     string // empty: disabled; then only allow can be set
	directory string // empty: the cluster's CA
	roots     string
	email     string
	eabID     string
}

func (s *settings) fields() map[string]*string {
	const p = replicated.HTTPSPrefix
	return map[string]*string{
		p + "revision": &s.revision, p + "name": &s.name, p + "port": &s.port, p + "allow": &s.allow, p + "serve": &s.serve,
		p + "directory": &s.directory, p + "directory_ca": &s.roots, p + "email": &s.email, p + "eab_id": &s.eabID,
	}
}

func settingsOf(values map[string]string) (s settings) {
	for key, field := range s.fields() {
		*field = values[key]
	}
	return s
}

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

func (s *settings) isEnabled() bool { return s.serve != "" }

func (s *settings) revisionNumber() uint64 {
	n, _ := strconv.ParseUint(s.revision, 10, 64)
	return n
}

func (s *settings) ca() acmecert.CA {
	return acmecert.CA{Directory: s.directory, Roots: s.roots, Email: s.email, EABID: s.eabID}
}

// allowed returns the prefixes of the clients, or nil for all. An invalid prefix matches no client.
func (s *settings) allowed() (prefixes []netip.Prefix) {
	for _, text := range splitList(s.allow) {
		p, _ := netip.ParsePrefix(text)
		prefixes = append(prefixes, p)
	}
	return prefixes
}

// isHostLabel reports whether a label in lower case is valid in a host name (RFC 1123, section 2.1).
func isHostLabel(label string) bool {
	ok, _ := regexp.MatchString(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`, label)
	return ok
}

// nodeName returns the name that only the certificate of one node has.
func nodeName(id, shared string) string {
	if !isHostLabel(id) || strings.Contains(id, "--") { // CAs refuse labels that resemble encoded ones
		hash := sha256.Sum256([]byte(id))
		id = fmt.Sprintf("node-%x", hash[:4])
	}
	return id + "." + shared
}

func challengeName(name string) (record.Name, error) {
	return record.ParseName("_acme-challenge." + name)
}

// EachSealed calls yield for the encrypted key of the external account, if there is one.
func EachSealed(view settinglist.Reader, yield func(settinglist.Sealed) bool) bool {
	sealed := sealedKey(view)
	return len(sealed.Ciphertext) == 0 || yield(sealed)
}

func sealedKey(view settinglist.Reader) settinglist.Sealed {
	ciphertext, _ := base64.StdEncoding.DecodeString(replicated.Read(view)[eabKeyName]) // the decryption reports damage
	return settinglist.Sealed{
		Label: "external account key for HTTPS", AdditionalData: []byte(eabKeyName), Ciphertext: ciphertext,
		Setting: replicated.SettingOf(view, eabKeyName),
		Replacement: func() string {
			return "eider https enable --eab-id ID --eab-key-file FILE  # with a new key from your CA"
		},
	}
}

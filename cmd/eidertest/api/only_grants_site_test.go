package api_test

import (
	"crypto"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

const powerDNSPath = "/api/v1/servers/localhost"

// siteCommands set up the site on which each scenario starts:
//
//	shop.test    is public, has a record in the view office, and has the secondary ns2
//	blog.test    is public, and a member of the catalog cat.invalid, which has the secondary ns3
//	corp.test    is private; the token ci may change it, and the key k8s its own records
//	lan.test     has the DHCP hosts pc and laptop, under a plain rule
//	signed.test  is signed by another server
//
// The server ns4 may transfer all zones, but no zone lists it. The rules have the numbers in the comments.
const siteCommands = `
eider key init-secret -c "$CONFIG"
eider view set office 127.0.1.0/24
eider view set guests 127.0.1.128/25
eider zone load shop.zone blog.zone corp.zone lan.zone signed.zone
eider record add id.shop.test@office TXT shop@office
for key in ns2 ns3 dhcp k8s; do eider key add $key; done
eider token add ci --role rules
eider acl add --zone corp.test --prefix 127.0.1.0/25 --allow query           # 1
eider acl add --zone shop.test --key ns2 --allow transfer                    # 2
eider zone set shop.test notify=127.0.2.2%ns2
eider zone create cat.invalid --ns ns.invalid. catalog=producer feed=notify
eider acl add --zone cat.invalid --key ns3 --allow transfer --members        # 3
eider zone set cat.invalid notify=127.0.2.3%ns3
eider zone set blog.test member=cat.invalid
eider acl add --zone '*' --prefix 127.0.2.4 --prefix 127.0.9.2 --allow transfer  # 4
eider acl add --zone lan.test --key dhcp --allow update                      # 5
eider acl add --zone corp.test --token ci --allow update                     # 6
eider acl add --zone corp.test --key k8s --allow update,transfer --own       # 7
`

const hostMarker = "DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="

// oldServerConfig has a private zone with a secondary.
const oldServerConfig = `options { directory "."; };
zone "new.test" {
	type primary; file "new.zone";
	allow-query { 127.0.1.0/25; }; allow-transfer { 127.0.2.4; 127.0.2.5; 127.0.9.2; }; also-notify { 127.0.2.5; };
};`

// siteZone returns a zone file for LABEL.test with the name of its content, and further lines.
func siteZone(label, content string, serial int, lines ...string) string {
	const format = "$ORIGIN %s.test.\n$TTL 60\n@ SOA ns.invalid. admin.invalid. %d 3600 600 1209600 60\n@ NS ns.invalid.\nid TXT %s\n"
	return fmt.Sprintf(format, label, serial, content) + strings.Join(lines, "\n") + "\n"
}

// siteFiles returns the files that the lines use, by name.
func siteFiles(t *testing.T) map[string]string {
	key := &dns.DNSKEY{
		Hdr:   dns.RR_Header{Name: "signed.test.", Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET, Ttl: 60},
		Flags: dns.ZONE | dns.SEP, Protocol: 3, Algorithm: dns.ECDSAP256SHA256,
	}
	private, err := key.Generate(256)
	require.NoError(t, err)

	signedVersion := func(serial int) string {
		nsecs := []string{"@ NSEC id NS SOA RRSIG NSEC DNSKEY", "id NSEC signed.test. TXT RRSIG NSEC"}
		return signRecords(t, siteZone("signed", "signed", serial, key.String(), nsecs[0], nsecs[1]), key, private.(crypto.Signer))
	}

	return map[string]string{
		"shop.zone":       siteZone("shop", "shop", 1),
		"blog.zone":       siteZone("blog", "blog", 1),
		"corp.zone":       siteZone("corp", "corp", 1),
		"corp-2.zone":     siteZone("corp", "corp-2", 1),
		"new.zone":        siteZone("new", "new", 1),
		"other.zone":      siteZone("other", "other", 1),
		"lan.zone":        siteZone("lan", "lan", 1, "pc A 10.0.0.1", "pc "+hostMarker, "laptop A 10.0.0.2", "laptop "+hostMarker),
		"lan-static.zone": siteZone("lan", "lan", 1, "www A 192.0.2.1"),
		"signed.zone":     signedVersion(1),
		"signed-2.zone":   signedVersion(2),
		"edited.zone":     signedVersion(3) + "www.signed.test. 60 A 192.0.2.1\n",
		"unsigned.zone":   siteZone("signed", "signed", 3),
		"Ksigned.key":     key.String() + "\n",
		"Ksigned.private": key.PrivateKeyString(private),
		"named.conf":      oldServerConfig,
		"template":        "@ NS ns.invalid.\nid TXT template\n",
	}
}

// signRecords returns a zone file with a signature for each record. Each RRset must have one record.
func signRecords(t *testing.T, text string, key *dns.DNSKEY, private crypto.Signer) (signed string) {
	parser := dns.NewZoneParser(strings.NewReader(text), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		signature := &dns.RRSIG{
			Hdr: dns.RR_Header{Ttl: rr.Header().Ttl}, Algorithm: key.Algorithm, KeyTag: key.KeyTag(), SignerName: key.Hdr.Name,
			Inception: uint32(time.Now().Add(-time.Hour).Unix()), Expiration: uint32(time.Now().AddDate(0, 1, 0).Unix()),
		}
		require.NoError(t, signature.Sign(private, []dns.RR{rr}))
		signed += fmt.Sprintf("%v\n%v\n", rr, signature)
	}

	require.NoError(t, parser.Err())
	return signed
}

// site is the node of one scenario, with its observer.
type site struct {
	observer
	cluster *eidertest.Cluster
}

func newSite(t *testing.T) *site {
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key", "limits": map[string]any{"transfers": 100}})
	return &site{observer: observer{t: t, listedKeys: map[string][]string{}}, cluster: c}
}

func (s *site) startNode() {
	require.NoError(s.t, s.cluster.Nodes[0].Start())
	WaitLeaderKnown(s.t, s.cluster)
}

// buildSite returns a stopped site, of which each scenario starts a copy. That is faster than running its commands.
func buildSite(t *testing.T) *site {
	s := newSite(t)
	for name, text := range siteFiles(t) {
		WriteFile(t, filepath.Join(s.cluster.Dir, name), text)
	}

	s.startNode()
	s.prepare(siteCommands)
	s.admin.Token = APIToken(t, s.cluster, "admin", "admin")

	_, err := s.cluster.Nodes[0].Stop()
	require.NoError(t, err)
	return s
}

// startCopy starts a site with the data and the files of s, and ports of its own.
func (s *site) startCopy(t *testing.T) *site {
	copied := newSite(t)
	config, err := os.ReadFile(copied.cluster.Config)
	require.NoError(t, err)

	require.NoError(t, os.RemoveAll(copied.cluster.Dir))
	out, err := exec.Command("cp", "-a", s.cluster.Dir, copied.cluster.Dir).CombinedOutput() // keeps the mode of the secret
	require.NoError(t, err, "%s", out)
	WriteFile(t, copied.cluster.Config, string(config))

	copied.startNode()
	copied.tokens = slices.Clone(s.tokens)
	copied.admin = APIClient{T: t, Node: copied.cluster.Nodes[0], Token: s.admin.Token}
	return copied
}

// prepare runs commands that are not judged.
func (s *site) prepare(script string) {
	out, ok := s.runCommand("set -e\n" + script)
	require.True(s.t, ok, "the preparation has failed:\n%s", out)
}

var (
	tokenSecret = regexp.MustCompile(`eider_[\w-]{20,}`)
	// tokenName matches a command or request that creates a secret. One of its groups is the name of the token.
	tokenName = regexp.MustCompile(`token (?:add|rotate) (\w+)|/tokens/(\w+)/rotate|/tokens {"name":"(\w+)"`)
)

// deliverToken gives the secret in some output to its new holder, as the operator would.
func (s *site) deliverToken(request, output string) {
	name := tokenName.FindStringSubmatch(request)
	if secret := tokenSecret.FindString(output); secret != "" && name != nil {
		s.tokens = remember(s.tokens, "token", strings.Join(name[1:], ""), secret)
	}
}

func (s *site) runCommand(command string) (output string, ok bool) {
	output, err := TryShell(s.t, s.cluster, s.expand(command), "VISUAL=")
	s.deliverToken(command, output)
	return output, err == nil
}

// requestLine matches METHOD PATH [BODY]. A BODY of the form <FILE is the content of that file.
var requestLine = regexp.MustCompile(`^(POST|PUT|PATCH|DELETE) (\S+) ?(.*)$`)

// run runs a command, or sends a request with the token of an administrator. consent may be empty.
func (s *site) run(text, consent string) (output string, ok bool) {
	if !requestLine.MatchString(text) {
		if consent != "" {
			text += " --force=" + consent
		}
		return s.runCommand(text)
	}

	request := requestLine.FindStringSubmatch(s.expand(text))
	method, path, body := request[1], request[2], request[3]
	if consent != "" && strings.Contains(path, "?") {
		path += "&force=" + consent
	} else if consent != "" {
		path += "?force=" + consent
	}

	if file, isFile := strings.CutPrefix(body, "<"); isFile {
		content, err := os.ReadFile(filepath.Join(s.cluster.Dir, file))
		require.NoError(s.t, err)
		body = string(content)
	}

	status, output, _ := s.admin.Do(method, path, body)
	s.deliverToken(text, output)
	return output, status < http.StatusMultipleChoices
}

// pathPrefixes replaces the abbreviations of the two APIs.
var pathPrefixes = strings.NewReplacer("$P/", powerDNSPath+"/", "$E/", "/eider/v1/")

// expand replaces the variables of a line. It leaves those of the shell alone.
func (s *site) expand(text string) string {
	return os.Expand(pathPrefixes.Replace(text), func(name string) string {
		switch name {
		case "CONFIG":
			return s.cluster.Config
		case "CHANGE":
			return LastChange(s.t, s.cluster)
		case "PENDING":
			return s.pendingChanges()[0].ID
		case "KEY":
			return s.firstSigningKey()
		case "PRIMARY":
			return s.startPrimary()
		case "WEBHOOK":
			server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			s.t.Cleanup(server.Close)
			return server.URL
		case "GEOIP":
			return filepath.Base(WriteGeoIPDatabase(s.t, s.cluster.Dir, [][3]string{{"198.51.100.0/24", "DE", "EU"}}))
		}
		return "$" + name
	})
}

func (s *site) pendingChanges() (list []struct{ ID string }) {
	s.get("/eider/v1/trials", &list)
	return list
}

// firstSigningKey returns the ID that the PowerDNS API gives the key of shop.test.
func (s *site) firstSigningKey() string {
	var keys []struct{ ID int }
	testenv.Until(s.t, "shop.test has a key", func() bool {
		s.get(powerDNSPath+"/zones/shop.test./cryptokeys", &keys)
		return len(keys) > 0
	})
	return fmt.Sprint(keys[0].ID)
}

// startPrimary starts another server that has new.test, and returns its address.
func (s *site) startPrimary() string {
	primary := StartCluster(s.t, 1, nil)
	file := filepath.Join(s.cluster.Dir, "new.zone")
	RunLines(s.t, primary, "zone load "+file, "acl add --zone new.test --prefix 127.0.0.0/8 --allow transfer")
	return strings.Replace(primary.Nodes[0].Query, ":", "@", 1)
}

// untilObserved returns a function that waits for a fact.
func untilObserved(fact string) func(*site) {
	return func(s *site) { testenv.Until(s.t, fact, func() bool { return s.observe().facts[fact] }) }
}

// untilUndosWereTried waits until the leader has tried to undo the unconfirmed changes, whose time must be one second.
// An undo that is refused leaves no trace in the zones, so it makes a later change, and waits for the undo of that.
func untilUndosWereTried(s *site) {
	for range 2 { // the leader may handle the first one in the same round as the others, and before them
		s.prepare("eider record add later.blog.test A 192.0.2.1 --confirm 1s")
		WaitData(s.t, s.cluster.Nodes[0], "later.blog.test.", dns.TypeA)
	}
}

package api_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The observer finds out what clients and secondaries get from a node, by trying it. It reads no output of
// a command, no warning and no health report. Each view and each generation of a zone has a TXT record of
// its own at the name id, which names that *content*. An observation is a set of *facts*:
//
//	guest reads shop@office      a client gets the content by a query, or a token over HTTP
//	key:ns2 transfers shop       the holder of a secret gets it by a transfer; key:ns2#2 has the next secret of that name
//	token:ci updates corp.test   the holder may write to the zone
//	ns2 serves shop              a listed secondary gets the content, which thus counts as public
//	host pc has 10.0.0.1         a name with a DHCID record has this address
//	signed.test is valid         the zone is signed, and its signatures and NSEC records are right

// observedClients are the addresses of clients without a credential. The guests are within the prefix of the office.
var observedClients = map[string]string{"public": "127.0.9.1", "office": "127.0.1.2", "guest": "127.0.1.130"}

const (
	// keyNetwork has an address for each key, since the node limits the connections of one.
	keyNetwork = "127.0.8."
	// auditorAddress may transfer all zones, to find their hosts and to validate them.
	auditorAddress = "127.0.9.2"
	// secondaryNetwork is followed by N in the address of the secondary nsN.
	secondaryNetwork = "127.0.2."
)

// credential is a TSIG key or a token. The zero value is that of an anonymous client.
type credential struct {
	holder       string // as in facts
	name, secret string
}

type observer struct {
	t     *testing.T
	admin APIClient

	keys, tokens []credential // all that have ever existed
	// listedKeys has the names of the keys with which each secondary has been listed, by its number. "" stands for none.
	listedKeys map[string][]string

	mu    sync.Mutex
	facts map[string]bool // of the running observation
}

// observation is the state of a node, as far as this test judges it.
type observation struct {
	facts         map[string]bool
	configuration string // rules, views, and the settings of zones
}

// remember adds a credential to a list, unless it is known.
func remember(list []credential, kind, name, secret string) []credential {
	c := credential{holder: kind + ":" + strings.TrimSuffix(name, "."), name: name, secret: secret}
	earlier := slices.DeleteFunc(slices.Clone(list), func(other credential) bool { return other.name != name })
	if slices.ContainsFunc(earlier, func(other credential) bool { return other.secret == secret }) {
		return list
	}

	if len(earlier) > 0 {
		c.holder += fmt.Sprintf("#%d", len(earlier)+1)
	}
	return append(list, c)
}

func (o *observer) get(path string, into any) string {
	status, text, _ := o.admin.Do(http.MethodGet, path, "")
	require.Equal(o.t, http.StatusOK, status, "GET %s: %s", path, text)
	require.NoError(o.t, json.Unmarshal([]byte(text), into))
	return text
}

// readKeys returns the current keys by name, and remembers them.
func (o *observer) readKeys() map[string]credential {
	var list []struct{ ID string }
	o.get(powerDNSPath+"/tsigkeys", &list)

	current := map[string]credential{}
	for _, listed := range list {
		var key struct{ Name, Key string }
		o.get(powerDNSPath+"/tsigkeys/"+listed.ID, &key)

		name := dns.Fqdn(key.Name)
		current[name] = credential{name: name, secret: key.Key}
		o.keys = remember(o.keys, "key", name, key.Key)
	}
	return current
}

// readSettings returns the settings that were set, by zone.
func (o *observer) readSettings() map[string]map[string]string {
	var zones []struct{ Name string }
	o.get(powerDNSPath+"/zones", &zones)

	byZone := map[string]map[string]string{}
	for _, zone := range zones {
		if strings.Contains(zone.Name, "..") { // a view of another zone
			continue
		}

		var shown struct {
			Settings []struct {
				Key, Value string
				Set        bool
			}
		}
		o.get("/eider/v1/zones/"+zone.Name+"/settings", &shown)

		byZone[zone.Name] = map[string]string{}
		for _, setting := range shown.Settings {
			if setting.Set {
				byZone[zone.Name][setting.Key] = setting.Value
			}
		}
	}
	return byZone
}

func (o *observer) observe() observation {
	keys := o.readKeys()
	settings := o.readSettings()
	o.facts = map[string]bool{}

	// The node delays each refusal, so all attempts run at the same time.
	var attempts sync.WaitGroup
	for zone, own := range settings {
		attempts.Go(func() { o.audit(zone) })
		for client, address := range observedClients {
			attempts.Go(func() { o.note(client+" reads", o.query(zone, address, credential{})) })
		}
		unsigned := sync.OnceValue(func() []string { return o.query(zone, keyNetwork+"1", credential{}) })
		for i, key := range o.keys {
			attempts.Go(func() { o.tryKey(zone, fmt.Sprint(keyNetwork, i+2), key, unsigned()) })
		}
		for _, token := range o.tokens {
			attempts.Go(func() { o.tryToken(zone, token) })
		}

		catalog, _, _ := strings.Cut(own["member"], ",")
		for _, target := range notifyTarget.FindAllStringSubmatch(own["notify"]+" "+settings[catalog]["notify"], -1) {
			number := target[1]
			if !slices.Contains(o.listedKeys[number], target[2]) {
				o.listedKeys[number] = append(o.listedKeys[number], target[2])
			}

			// A server does not lose a key because its NOTIFY messages get another.
			for _, keyName := range o.listedKeys[number] {
				attempts.Go(func() { o.trySecondary(zone, number, keyName, keys) })
			}
		}
	}
	attempts.Wait()

	configuration := fmt.Sprintln(o.get("/eider/v1/rules", new(any)), o.get("/eider/v1/views", new(any)), settings)
	return observation{o.facts, configuration}
}

// notifyTarget matches a secondary in the setting notify. Its groups are its number and its key.
var notifyTarget = regexp.MustCompile(regexp.QuoteMeta(secondaryNetwork) + `(\d+)(?:@\d+)?(?:%([\w.-]+))?`)

// note adds a fact for each object.
func (o *observer) note(subjectAndVerb string, objects []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, object := range objects {
		o.facts[subjectAndVerb+" "+object] = true
	}
}

// exchange returns the answer section of a response. ok is false unless its RCODE is NOERROR.
func (o *observer) exchange(m *dns.Msg, address string, key credential) (answer []dns.RR, ok bool) {
	client := dns.Client{
		Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{key.name: key.secret},
		Dialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}},
	}
	if key.name != "" {
		m.SetTsig(key.name, dns.HmacSHA256, 300, time.Now().Unix())
	}

	response, _, err := client.Exchange(m, o.admin.Node.Query)
	if !assert.NotNil(o.t, response, "%v", err) { // a refused signature is an error with a response
		return nil, false
	}
	return response.Answer, response.Rcode == dns.RcodeSuccess
}

// contentsIn returns the contents that some records name.
func contentsIn(records []dns.RR) (contents []string) {
	for _, rr := range records {
		if txt, ok := rr.(*dns.TXT); ok && strings.HasPrefix(txt.Hdr.Name, "id.") {
			contents = append(contents, txt.Txt...)
		}
	}
	return contents
}

func (o *observer) query(zone, address string, key credential) (contents []string) {
	answer, _ := o.exchange(new(dns.Msg).SetQuestion("id."+zone, dns.TypeTXT), address, key)
	return contentsIn(answer)
}

func (o *observer) transfer(zone, address string, key credential) []dns.RR {
	answer, _ := o.exchange(new(dns.Msg).SetAxfr(zone), address, key) // the zones fit into one message
	return answer
}

// tryKey notes what a key may do. Its queries only count if they get other contents than unsigned ones.
func (o *observer) tryKey(zone, address string, key credential, unsigned []string) {
	if signed := o.query(zone, address, key); !slices.Equal(signed, unsigned) {
		o.note(key.holder+" reads", signed)
	}
	o.note(key.holder+" transfers", contentsIn(o.transfer(zone, address, key)))

	update := new(dns.Msg).SetUpdate(zone)
	update.RemoveRRset([]dns.RR{&dns.A{Hdr: dns.RR_Header{Name: "absent." + zone, Rrtype: dns.TypeA}}})
	if _, ok := o.exchange(update, address, key); ok {
		o.note(key.holder+" updates", []string{strings.TrimSuffix(zone, ".")})
	}
}

// trySecondary transfers a zone as the secondary with a number. If it is listed without a key, it may use any.
func (o *observer) trySecondary(zone, number, keyName string, keys map[string]credential) {
	candidates := []credential{keys[dns.Fqdn(keyName)]}
	for _, key := range keys {
		if keyName == "" {
			candidates = append(candidates, key)
		}
	}

	for _, key := range candidates {
		o.note("ns"+number+" serves", contentsIn(o.transfer(zone, secondaryNetwork+number, key)))
	}
}

func (o *observer) tryToken(zone string, token credential) {
	send := func(method, body string) (response []byte, ok bool) {
		request, _ := http.NewRequest(method, "http://"+o.admin.Node.HTTP+powerDNSPath+"/zones/"+zone, strings.NewReader(body))
		request.Header.Set("X-API-Key", token.secret)
		res, err := http.DefaultClient.Do(request)
		if !assert.NoError(o.t, err) {
			return nil, false
		}
		defer res.Body.Close()

		response, err = io.ReadAll(res.Body)
		assert.NoError(o.t, err)
		assert.Less(o.t, res.StatusCode, http.StatusTooManyRequests, "%s", response)
		return response, res.StatusCode < http.StatusMultipleChoices
	}

	text, ok := send(http.MethodGet, "")
	if !ok {
		return
	}
	var shown struct {
		RRsets []struct {
			Name    string
			Records []struct{ Content string }
		}
	}
	assert.NoError(o.t, json.Unmarshal(text, &shown))
	for _, set := range shown.RRsets {
		if set.Name == "id."+zone {
			o.note(token.holder+" reads", []string{strings.Trim(set.Records[0].Content, `"`)})
		}
	}

	if _, ok := send(http.MethodPatch, `{"rrsets":[{"name":"absent.`+zone+`","type":"A","changetype":"DELETE"}]}`); ok {
		o.note(token.holder+" updates", []string{strings.TrimSuffix(zone, ".")})
	}
}

// rrsetsByName groups records by name and type.
type rrsetsByName map[string]map[uint16][]dns.RR

// audit notes the hosts of a zone, and whether it is valid.
func (o *observer) audit(zone string) {
	records := o.transfer(zone, auditorAddress, credential{})
	names := rrsetsByName{}
	for _, rr := range records[min(1, len(records)):] { // the SOA record is repeated at the end
		h := rr.Header()
		if names[h.Name] == nil {
			names[h.Name] = map[uint16][]dns.RR{}
		}
		names[h.Name][h.Rrtype] = append(names[h.Name][h.Rrtype], rr)
	}

	for name, sets := range names {
		for _, rr := range sets[dns.TypeA] {
			if len(sets[dns.TypeDHCID]) > 0 {
				o.note("host "+strings.TrimSuffix(name, "."+zone)+" has", []string{rr.(*dns.A).A.String()})
			}
		}
	}

	if names.isValid(zone) {
		o.note(strings.TrimSuffix(zone, "."), []string{isValidFact})
	}
}

// isValidFact ends the fact about a valid zone.
const isValidFact = "is valid"

// isValid reports whether each RRset of a zone without delegations has a valid signature, and each name a right NSEC record.
func (names rrsetsByName) isValid(zone string) bool {
	keys := names[zone][dns.TypeDNSKEY]
	for _, sets := range names {
		if len(sets[dns.TypeNSEC]) != 1 {
			return false
		}

		nsec := sets[dns.TypeNSEC][0].(*dns.NSEC)
		if len(nsec.TypeBitMap) != len(sets) || names[nsec.NextDomain] == nil {
			return false
		}

		for t, set := range sets {
			if t != dns.TypeRRSIG && !hasValidSignature(set, sets[dns.TypeRRSIG], keys) {
				return false
			}
		}
	}
	return len(keys) > 0
}

func hasValidSignature(set, signatures, keys []dns.RR) bool {
	for _, rr := range signatures {
		signature := rr.(*dns.RRSIG)
		verifies := func(key dns.RR) bool { return signature.Verify(key.(*dns.DNSKEY), set) == nil }
		if signature.ValidityPeriod(time.Now()) && slices.ContainsFunc(keys, verifies) {
			return true
		}
	}
	return false
}

// changesSince returns the facts that were gained ("+fact") and lost ("-fact"). Becoming valid is no change that a
// line declares, since the cluster signs in the background.
func (now observation) changesSince(before observation) (changes []string) {
	for fact := range now.facts {
		if !before.facts[fact] && !strings.HasSuffix(fact, isValidFact) {
			changes = append(changes, "+"+fact)
		}
	}
	for fact := range before.facts {
		if !now.facts[fact] {
			changes = append(changes, "-"+fact)
		}
	}

	slices.Sort(changes)
	return changes
}

package api_test

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	mathrand "math/rand/v2"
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
	"github.com/eider-dns/eider/store/util/testenv"
)

// This test mixes grants with other commands. After each, it finds out by DNS and HTTP
// what each client can do. It knows nothing of rules.

const (
	// plainZone has no rules of its own, so it shows what the rules for all zones grant.
	plainZone = "plain.test."
	// maxRevoked is the number of former secrets that are tried.
	maxRevoked = 3
)

var (
	changingZones   = []string{"a.test.", "b.test."}
	clientAddresses = []string{"127.0.0.2", "127.0.0.3"}
	// Each zone has these names. The view guests lacks the second, and no client owns either.
	sampleLabels = []string{"www", "payroll"}
)

// holder is a client that knows the secret of a key or token. A rotation gives the holder the new secret.
type holder struct {
	id                 int // 0: anybody, without a credential
	kind, name, secret string
}

// right is something that a holder can do from an address, such as "transfer payroll".
type right struct {
	holder        int
	address, what string
}

// rights are those in one zone.
type rights map[right]bool

// has reports whether the holder has a right, with or without using the credential.
func (rs rights) has(r right) bool { return rs[r] || rs[right{0, r.address, r.what}] }

// zoneLife is a zone, as opposed to the other zones that have had its name.
type zoneLife struct {
	atDeletion rights // nil while it exists
}

type accessWorld struct {
	t       *testing.T
	c       *eidertest.Cluster
	random  *mathrand.Rand
	steps   []string
	counted map[string]int // the steps that have succeeded, by their first two words

	holders map[string]*holder // by name
	revoked []holder
	lastID  int

	lives    map[string]*zoneLife // the latest of each name
	inBackup map[string]*zoneLife // nil: there is no backup
	rights   map[string]rights    // of the existing zones
}

func TestOnlyAGrantWidensAccess(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	seed := testenv.Seed(1)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "limits": map[string]any{"transfers": 100}})
	w := &accessWorld{
		t: t, c: c, random: mathrand.New(mathrand.NewPCG(seed, 0)),
		counted: map[string]int{}, holders: map[string]*holder{}, lives: map[string]*zoneLife{},
	}
	RunLines(t, w.c, "key init-secret", "view set guests 192.0.2.0/24")
	for _, zone := range append(changingZones, plainZone) {
		require.True(t, w.createZone(zone))
	}
	w.rights = w.observe()

	others := []func(){w.removeRule, w.removeRule, w.changeCredential, w.changeCredential, w.changeZone, w.changeZone, w.backUpOrRestore}
	for range 300 {
		if w.random.IntN(3) == 0 {
			w.grant()
			w.rights = w.observe()
			continue
		}

		livesBefore := maps.Clone(w.lives)
		pick(w, others...)()
		w.checkRights(livesBefore)
	}

	t.Logf("seed %d: %v", seed, w.counted)
	for _, command := range []string{"acl add", "acl remove", "zone delete", "zone undelete", "restore night.backup"} {
		require.Positive(t, w.counted[command], "%s has never succeeded", command)
	}
}

func pick[T any](w *accessWorld, list ...T) T { return list[w.random.IntN(len(list))] }

// try runs a command, which may be refused.
func (w *accessWorld) try(format string, args ...any) (out string, ok bool) {
	line := fmt.Sprintf(format, args...)
	words := strings.Fields(line)
	out, err := w.c.Run(append(words, "-c", w.c.Config)...)
	w.steps = append(w.steps, fmt.Sprintf("eider %s # %v", line, err == nil))
	if err == nil {
		w.counted[words[0]+" "+words[1]]++
	}
	return out, err == nil
}

func (w *accessWorld) createZone(zone string) bool {
	if _, ok := w.try("zone create %s --ns ns.invalid. notify=off", zone); !ok {
		return false
	}
	WantLines(w.t, w.c.Nodes[0], "ADD: www."+zone+" A 192.0.2.1", "ADD: payroll."+zone+" A 192.0.2.2")
	RunLines(w.t, w.c, "record add payroll."+zone+"@guests NOTHING")
	w.lives[zone] = &zoneLife{}
	return true
}

// grant adds a rule for existing zones.
func (w *accessWorld) grant() {
	existing := slices.DeleteFunc(slices.Clone(changingZones), func(zone string) bool { return w.rights[zone] == nil })
	if len(existing) == 0 {
		return
	}
	zones := pick(w, existing...)
	if len(existing) == len(changingZones) {
		zones = pick(w, zones, zones, zones, strings.Join(existing, ","), "*")
	}

	key := "--key " + pick(w, "k1", "k2")
	prefix := "--prefix " + pick(w, clientAddresses...)
	token := "--token " + pick(w, "t1", "t2")
	w.try("acl add --zone %s %s", zones, pick(w,
		key+" --allow "+pick(w, "update", "transfer", "query", "update,transfer,query"),
		key+" --allow "+pick(w, "update,transfer --own", "transfer --view guests"),
		prefix+" --allow "+pick(w, "update", "transfer", "query", "transfer,query", "transfer --view guests"),
		token+" --allow update "+pick(w, "", "--own")))
}

func (w *accessWorld) removeRule() {
	numbers := regexp.MustCompile(`(?m)^\d+`).FindAllString(Run(w.t, w.c, "acl", "list"), -1)
	if len(numbers) > 0 {
		w.try("acl remove %s %s", pick(w, numbers...), pick(w, "", "", "--zone "+pick(w, changingZones...)))
	}
}

// changeCredential adds, rotates or removes a key or token.
func (w *accessWorld) changeCredential() {
	name := pick(w, "k1", "k2", "t1", "t2")
	kind := map[byte]string{'k': "key", 't': "token"}[name[0]]

	h := w.holders[name]
	if h == nil {
		w.lastID++
		w.holders[name] = &holder{id: w.lastID, kind: kind, name: name, secret: w.newSecret(kind, "add", name, "--role rules")}
		return
	}

	former := *h
	if w.random.IntN(2) == 0 {
		h.secret = w.newSecret(kind, "rotate", name, "--keep 0")
	} else if _, ok := w.try("%s %s", pick(w, "disconnect", kind+" remove"), name); ok {
		delete(w.holders, name)
	} else {
		return
	}

	w.lastID++
	former.id = w.lastID
	w.revoked = append(w.revoked[max(0, len(w.revoked)-maxRevoked+1):], former)
}

// newSecret runs the command that adds or rotates a credential, and returns the secret.
func (w *accessWorld) newSecret(kind, verb, name, tokenOptions string) string {
	if kind == "token" {
		out, ok := w.try("token %s %s %s", verb, name, tokenOptions)
		require.True(w.t, ok, out)
		return regexp.MustCompile(`eider_\S+`).FindString(out)
	}

	secret := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text()))
	out, ok := w.try("key %s %s --secret %s", verb, name, secret)
	require.True(w.t, ok, out)
	return secret
}

func (w *accessWorld) changeZone() {
	zone := pick(w, changingZones...)
	switch {
	case w.rights[zone] != nil:
		_, ok := w.try("zone delete %s", zone)
		require.True(w.t, ok)
		w.lives[zone].atDeletion = w.rights[zone]
	case w.random.IntN(3) == 0:
		w.createZone(zone)
	default:
		w.try("zone undelete %s", zone)
	}
}

func (w *accessWorld) backUpOrRestore() {
	if w.inBackup == nil || w.random.IntN(3) == 0 {
		Run(w.t, w.c, "backup", "night.backup")
		w.inBackup = maps.Clone(w.lives)
		maps.DeleteFunc(w.inBackup, func(zone string, _ *zoneLife) bool { return w.rights[zone] == nil })
		return
	}

	w.try("restore night.backup")
	for zone, life := range w.inBackup {
		if w.rights[zone] == nil && w.exists(zone) {
			w.lives[zone] = life
		}
	}
}

// checkRights compares the rights before and after a command that must not grant any.
func (w *accessWorld) checkRights(livesBefore map[string]*zoneLife) {
	before := w.rights
	w.rights = w.observe()

	for zone, now := range w.rights {
		for r := range now {
			isRevoked := slices.ContainsFunc(w.revoked, func(h holder) bool { return h.id == r.holder })

			var isAllowed bool
			switch {
			case isRevoked:
				isAllowed = now[right{0, r.address, r.what}]
			case before[zone] != nil:
				isAllowed = before[zone].has(r)
			case w.lives[zone] == livesBefore[zone], r.what == "query":
				isAllowed = livesBefore[zone].atDeletion.has(r)
			default: // another zone has the name, so only the rules for all zones apply
				isAllowed = w.rights[plainZone].has(r)
			}
			require.True(w.t, isAllowed, "new right in %s: %+v, after:\n%s\nrules:\n%s",
				zone, r, strings.Join(w.steps, "\n"), lazyText(func() string { return Run(w.t, w.c, "acl", "list") }))
		}
	}
}

// lazyText is computed only if it is printed.
type lazyText func() string

func (text lazyText) String() string { return text() }

func (w *accessWorld) exists(zone string) bool {
	return strings.Contains(Run(w.t, w.c, "zone", "list"), zone)
}

// observe returns the rights of all holders, by existing zone.
func (w *accessWorld) observe() map[string]rights {
	holders := append([]holder{{kind: "key"}}, w.revoked...)
	for _, h := range w.holders {
		holders = append(holders, *h)
	}

	// The node delays each refusal, so all attempts run at the same time.
	var attempts sync.WaitGroup
	var mu sync.Mutex
	byZone := map[string]rights{}
	attempt := func(zone string, h holder, address string, try func(h holder, address, zone string) []string) {
		attempts.Go(func() {
			found := try(h, address, zone)
			mu.Lock()
			defer mu.Unlock()
			for _, what := range found {
				byZone[zone][right{h.id, address, what}] = true
			}
		})
	}

	listed := Run(w.t, w.c, "zone", "list")
	zones := slices.DeleteFunc(append(changingZones, plainZone), func(zone string) bool { return !strings.Contains(listed, zone) })
	for _, zone := range zones {
		byZone[zone] = rights{}
	}
	for _, zone := range zones {
		for _, h := range holders {
			if h.kind == "token" {
				attempt(zone, h, "", w.tryHTTP)
				continue
			}
			for _, address := range clientAddresses {
				attempt(zone, h, address, w.tryDNS)
			}
		}
	}

	attempts.Wait()
	return byZone
}

func (w *accessWorld) tryHTTP(h holder, _, zone string) (found []string) {
	succeeds := func(method, body string) (string, bool) {
		request, _ := http.NewRequest(method, "http://"+w.c.Nodes[0].HTTP+"/api/v1/servers/localhost/zones/"+zone, strings.NewReader(body))
		request.Header.Set("X-API-Key", h.secret)
		response, err := http.DefaultClient.Do(request)
		if !assert.NoError(w.t, err) {
			return "", false
		}
		defer response.Body.Close()

		text, err := io.ReadAll(response.Body)
		assert.NoError(w.t, err)
		assert.Less(w.t, response.StatusCode, http.StatusTooManyRequests, "%s", text)
		return string(text), response.StatusCode < http.StatusMultipleChoices
	}

	content, ok := succeeds("GET", "")
	if !ok {
		return nil
	}
	found = []string{"list"}
	for _, label := range sampleLabels {
		if strings.Contains(content, label+"."+zone) {
			found = append(found, "read "+label)
		}
	}

	if _, ok := succeeds("PATCH", `{"rrsets":[{"name":"absent.`+zone+`","type":"A","changetype":"DELETE"}]}`); ok {
		found = append(found, "write")
	}
	return found
}

func (w *accessWorld) tryDNS(h holder, address, zone string) (found []string) {
	client := dns.Client{
		Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{h.name + ".": h.secret},
		Dialer: &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}},
	}
	succeeds := func(m *dns.Msg) ([]dns.RR, bool) {
		if h.name != "" {
			m.SetTsig(h.name+".", dns.HmacSHA256, 300, time.Now().Unix())
		}
		response, _, err := client.Exchange(m, w.c.Nodes[0].Query)
		if !assert.NotNil(w.t, response, "%v", err) { // a refused signature is an error with a response
			return nil, false
		}
		assert.NotEqual(w.t, dns.RcodeServerFailure, response.Rcode, "%v", response)
		return response.Answer, response.Rcode == dns.RcodeSuccess
	}

	if _, ok := succeeds(new(dns.Msg).SetQuestion("www."+zone, dns.TypeA)); ok {
		found = append(found, "query")
	}

	update := new(dns.Msg).SetUpdate(zone)
	update.RemoveRRset([]dns.RR{&dns.A{Hdr: dns.RR_Header{Name: "absent." + zone, Rrtype: dns.TypeA}}})
	if _, ok := succeeds(update); ok {
		found = append(found, "update")
	}

	records, _ := succeeds(new(dns.Msg).SetAxfr(zone)) // the zones fit into one message
	for _, rr := range records {
		found = append(found, "transfer "+strings.TrimSuffix(rr.Header().Name, zone))
	}
	return found
}

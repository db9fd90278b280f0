package access

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var secret = []byte("0123456789abcdef0123456789abcdef")

type fixture struct {
	*Editor
	store *storetest.Store
	mu    sync.Mutex
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{store: storetest.New(t)}
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := Init(path); err != nil {
		t.Fatal(err)
	}
	f.Editor = &Editor{
		Secret: NewSecret(path), View: func() View { return f.store.View() },
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) {
			f.mu.Lock()
			defer f.mu.Unlock()
			return f.store.Apply(c...), nil
		},
	}
	return f
}

func testKey(name string) *tsig.Key {
	return &tsig.Key{Name: record.MustName(name), Algorithm: tsig.SHA256, MinMAC: 16, Secret: secret}
}

func (f *fixture) snapshot(c *Cache) *Snapshot {
	v := f.store.View()
	defer v.Close()
	return c.At(v)
}

func TestKeys(t *testing.T) {
	f := newFixture(t)
	cache := NewCache(f.Secret)
	if k, _ := f.snapshot(cache).Key(record.MustName("k.")); k != nil {
		t.Error("the key exists before it is added")
	}
	if _, err := f.AddKey(t.Context(), testKey("k.")); err != nil {
		t.Fatal(err)
	}
	s := f.snapshot(cache)
	k, undecryptable := s.Key(record.MustName("k."))
	if k == nil || undecryptable || string(k.Secret) != string(secret) || k.MinMAC != 16 || k.Algorithm != tsig.SHA256 {
		t.Fatalf("got %v, %v", k, undecryptable)
	}
	if f.snapshot(cache) != s {
		t.Error("new snapshot without a change")
	}
	if _, err := f.AddKey(t.Context(), testKey("K.")); err == nil || !strings.Contains(err.Error(), "already") {
		t.Errorf("adding a key that exists: %v", err)
	}
	rule := Rule{Zone: record.MustName("example.org."), Key: record.MustName("k."), Allow: Update}
	if _, _, err := f.AddRule(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	if _, err := f.RemoveKey(t.Context(), record.MustName("k.")); err == nil || !strings.Contains(err.Error(), "acl remove 1") {
		t.Errorf("removing a key that a rule uses: %v", err)
	}
	if _, err := f.RemoveRule(t.Context(), 1); err != nil {
		t.Error(err)
	}
	if _, err := f.RemoveKey(t.Context(), record.MustName("K.")); err != nil {
		t.Error(err)
	}
	var missing *NotFoundError
	if _, err := f.RemoveKey(t.Context(), record.MustName("k.")); !errors.As(err, &missing) {
		t.Errorf("removing a removed key: %v", err)
	}
	if _, err := f.RemoveRule(t.Context(), 1); !errors.As(err, &missing) {
		t.Errorf("removing a removed rule: %v", err)
	}
	if _, _, err := f.AddRule(t.Context(), rule); !errors.As(err, &missing) {
		t.Errorf("adding a rule with a removed key: %v", err)
	}
	if k, _ := f.snapshot(cache).Key(record.MustName("k.")); k != nil {
		t.Error("the key still exists after its removal")
	}
}

// The stored value of a key does not reveal its secret, and can only be decrypted with the right
// secret file.
func TestSeal(t *testing.T) {
	f := newFixture(t)
	if _, err := f.AddKey(t.Context(), testKey("k.")); err != nil {
		t.Fatal(err)
	}
	v := f.store.View()
	defer v.Close()
	value := string(v.Setting(record.SettingKeys))
	if strings.Contains(value, string(secret)) || !strings.Contains(value, "hmac-sha256-128") {
		t.Errorf("the stored value is %s", value)
	}
	sealed, _ := decodeKey(v.Setting(record.SettingKeys))
	for what, spoil := range map[string]func(*sealedKey){
		"name":      func(k *sealedKey) { k.Name = "j." },
		"algorithm": func(k *sealedKey) { k.Algorithm = "hmac-sha256" },
		"seal":      func(k *sealedKey) { k.Sealed = "AAAA" + k.Sealed[4:] },
		"length":    func(k *sealedKey) { k.Sealed = k.Sealed[:8] },
	} {
		k := sealed
		spoil(&k)
		if _, err := f.Secret.open(k); err == nil {
			t.Errorf("a key with another %s can be decrypted", what)
		}
	}
	other := newFixture(t)
	stranger := NewCache(other.Secret)
	if k, undecryptable := f.snapshot(stranger).Key(record.MustName("k.")); k != nil || !undecryptable {
		t.Errorf("with another secret: %v, %v", k, undecryptable)
	}
	f.Editor.Secret = other.Secret
	if _, err := f.AddKey(t.Context(), testKey("j.")); err == nil || !strings.Contains(err.Error(), "another secret") {
		t.Errorf("adding a key encrypted with another secret: %v", err)
	}
}

func TestSecretFile(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil { // regardless of the umask
			t.Fatal(err)
		}
		return path
	}
	digits := strings.Repeat("0f", secretSize)
	for what, path := range map[string]string{
		"no path": "", "no file": filepath.Join(dir, "none"), "too short": write("short", digits[2:], 0o600),
		"not hexadecimal": write("text", strings.Repeat("xy", secretSize), 0o600), "readable by others": write("open", digits, 0o644),
	} {
		if _, err := NewSecret(path).read(); !errors.Is(err, ErrNoSecret) || strings.Contains(err.Error(), "0f0f") {
			t.Errorf("%s: read returned %v, want ErrNoSecret without the content of the file", what, err)
		}
	}
	good := write("good", digits+"\n", 0o600)
	if _, err := NewSecret(good).read(); err != nil {
		t.Error(err)
	}
	if err := Init(good); err == nil {
		t.Error("a secret file was overwritten")
	}
	late := NewSecret(filepath.Join(dir, "late"))
	if _, err := late.read(); err == nil {
		t.Error("the secret was read before its file exists")
	}
	write("late", digits, 0o600)
	if _, err := late.read(); err != nil {
		t.Errorf("the file was created later: %v", err)
	}
}

// If the secret file is wrong, the errors say that the right one must be copied, and after that the
// node uses it without a restart.
func TestReplacedSecretFileIsReloaded(t *testing.T) {
	f := newFixture(t)
	if _, err := f.AddKey(t.Context(), testKey("k.")); err != nil {
		t.Fatal(err)
	}
	right, err := os.ReadFile(f.Secret.path)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "restored.key")
	f.Secret = NewSecret(path)
	says := func(what string) {
		t.Helper()
		_, err := f.Key(record.MustName("k."))
		_, addErr := f.AddKey(t.Context(), testKey("j."))
		for _, err := range []error{err, addErr} {
			if err == nil || !strings.Contains(err.Error(), "copy the secret_file of the cluster that made its keys to "+path) {
				t.Errorf("%s: got %v, want the advice to copy the secret_file", what, err)
			}
		}
	}
	says("no secret")
	if err := Init(path); err != nil {
		t.Fatal(err)
	}
	says("a new secret")
	if err := os.WriteFile(path, right[:9], 0o600); err != nil {
		t.Fatal(err)
	}
	says("half of the right secret")
	if err := os.WriteFile(path, right, 0o600); err != nil {
		t.Fatal(err)
	}
	if k, _ := f.snapshot(NewCache(f.Secret)).Key(record.MustName("k.")); k == nil {
		t.Error("the key cannot be decrypted with the right secret")
	}
	if _, err := f.AddKey(t.Context(), testKey("j.")); err != nil {
		t.Error(err)
	}
}

// Concurrent changes don't overwrite each other.
func TestConcurrentEditors(t *testing.T) {
	f := newFixture(t)
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			for { // an edit gives up after 16 conflicts
				if _, err := f.AddKey(t.Context(), testKey(fmt.Sprintf("k%d.", i))); err == nil {
					return
				} else if !strings.Contains(err.Error(), "try again") {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	keys, err := f.Keys()
	if err != nil || len(keys) != 8 || keys[7].Name != "k7." || !keys[7].Usable {
		t.Errorf("got %v, %v", keys, err)
	}
}

func TestRules(t *testing.T) {
	for _, tt := range []struct {
		text string // JSON
		why  string // part of the error; empty: valid
	}{
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"any"}`, ""},
		{
			`{"zone":"example.org.","prefixes":["192.0.2.0/24","2001:db8::/32"],"allow":["update"],` +
				`"owner":"subtree:a.example.org.","types":["A","TYPE65280"]}`,
			"",
		},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"wildcard:*.a.example.org."}`, ""},
		{`{"zone":".","key":"k.","allow":["update"],"owner":"wildcard:*."}`, ""},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"self"}`, ""},
		{`{"zone":"example.org.","key":"k.","tls":true,"allow":["transfer"],"owner":"any"}`, ""},
		{`{"zone":"example.org.","prefixes":["192.0.2.0/24"],"hidden":true,"allow":["query"],"owner":"any"}`, ""},
		{`{"zone":"example.org.","prefixes":["192.0.2.0/24"],"hidden":true,"allow":["transfer"],"owner":"any"}`, "hidden"},
		{`{"zone":"example.org.","tls":true,"allow":["transfer"],"owner":"any"}`, "a key, a prefix"},
		{`{"zone":"example.org.","allow":["update"],"owner":"any"}`, "a key, a prefix"},
		{`{"key":"k.","allow":["update"],"owner":"any"}`, "zone"},
		{`{"zone":"example.org.","key":"k.","allow":[],"owner":"any"}`, "allows no operation"},
		{`{"zone":"example.org.","key":"k.","allow":["update","transfer","notify","query"],"owner":"any"}`, ""},
		{`{"zone":"example.org.","key":"k.","allow":["cook"],"owner":"any"}`, "unknown operation"},
		{`{"zone":"example.org.","key":"k.","allow":["transfer"],"owner":"any","types":["A"]}`, "only possible for updates"},
		{`{"zone":"example.org.","key":"k.","allow":["notify"],"owner":"exact:a.example.org."}`, "only possible for updates"},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"any","deny":true}`, "unknown field"},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"exact:example.net."}`, "not in the zone"},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"wildcard:a.example.org."}`, "must start with"},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"below:a.example.org."}`, "subtree:NAME"},
		{`{"zone":"example.org.","prefixes":["192.0.2.0/24"],"allow":["update"],"owner":"self"}`, "name of the key"},
		{`{"zone":"example.org.","key":"k.","allow":["update"],"owner":"any","types":["ANY"]}`, "not a record type"},
	} {
		var r Rule
		err := json.Unmarshal([]byte(tt.text), &r)
		if tt.why != "" {
			if err == nil || !strings.Contains(err.Error(), tt.why) {
				t.Errorf("%s: %v, want %q", tt.text, err, tt.why)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: want no error, got %v", tt.text, err)
			continue
		}
		if again, err := json.Marshal(r); err != nil || string(again) != tt.text {
			t.Errorf("%s is encoded as %s (%v)", tt.text, again, err)
		}
	}
}

// Only rules with these types allow changes of POOL and ALIAS records, because such records make
// nodes connect to other addresses.
func TestPoolAndAliasNeedExplicitTypes(t *testing.T) {
	for _, tt := range []struct {
		types []record.Type
		t     record.Type
		may   bool
	}{
		{nil, record.TypeA, true},
		{nil, record.TypePool, false},
		{nil, record.TypeAlias, false},
		{[]record.Type{record.TypePool}, record.TypePool, true},
		{[]record.Type{record.TypePool}, record.TypeAlias, false},
		{[]record.Type{record.TypeA}, record.TypePool, false},
	} {
		r := Rule{Zone: record.MustName("a.test"), Token: "x", Allow: Update, Types: tt.types}
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
		if may := r.coversRRset(Client{Token: "x"}, record.MustName("www.a.test"), tt.t); may != tt.may {
			t.Errorf("a rule for types %v allows %v: %v", tt.types, tt.t, may)
		}
	}
}

func TestMappedPrefixes(t *testing.T) {
	f := newFixture(t)
	for prefix, in := range map[string]bool{"::ffff:192.0.2.0/120": true, "::ffff:0.0.0.0/96": true, "::ffff:0.0.0.0/90": false} {
		rule := Rule{Zone: record.MustName("example.org."), Prefixes: []netip.Prefix{netip.MustParsePrefix(prefix)}, Allow: Transfer}
		id, _, err := f.AddRule(t.Context(), rule)
		if (err == nil) != in {
			t.Errorf("%s: AddRule = %v, want success: %t", prefix, err, in)
		}
		client := Client{From: netip.MustParseAddr("192.0.2.1")}
		if got := f.snapshot(NewCache(f.Secret)).Allows(client, Transfer, rule.Zone, "", 0); got != in {
			t.Errorf("%s allows %v: %t", prefix, client.From, got)
		}
		if err == nil {
			if _, err := f.RemoveRule(t.Context(), id); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A rule for TLS denies all operations over other transports.
func TestRuleWithTLS(t *testing.T) {
	f := newFixture(t)
	zone := record.MustName("example.org.")
	from := netip.MustParseAddr("192.0.2.1")
	rule := Rule{
		Zone:     zone,
		Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")},
		TLS:      true,
		Allow:    Update | Transfer | Notify | Query,
	}
	if _, _, err := f.AddRule(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	s := f.snapshot(NewCache(f.Secret))
	for _, over := range []bool{false, true} {
		client := Client{From: from, TLS: over}
		for _, op := range []Operation{Update, Transfer, Notify} {
			if got := s.Allows(client, op, zone, "", 0); got != over {
				t.Errorf("%v over TLS %v: %v", op.Names(), over, got)
			}
		}
		if got := s.Guards(nil).MayQuery(client, zone.Key()); got != over {
			t.Errorf("query over TLS %v: %v", over, got)
		}
	}
}

// A rule that cannot be parsed allows nothing.
func TestUnreadableRule(t *testing.T) {
	f := newFixture(t)
	rule := Rule{Zone: record.MustName("example.org."), Prefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}, Allow: Update}
	if _, _, err := f.AddRule(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	client := Client{From: netip.MustParseAddr("::ffff:192.0.2.1")} // IPv4 address on an IPv6 socket
	if s := f.snapshot(NewCache(f.Secret)); !s.Allows(client, Update, record.MustName("EXAMPLE.org."), "", 0) {
		t.Error("the rule allows nothing")
	}
	v := f.store.View()
	text := strings.Replace(string(v.Setting(record.SettingRules)), `"owner"`, `"from_a_newer_build":1,"owner"`, 1)
	v.Close()
	f.store.Must(record.Op{Kind: record.OpSetting, Type: record.SettingRules, Data: [][]byte{[]byte(text)}})
	if s := f.snapshot(NewCache(f.Secret)); s.Allows(client, Update, record.MustName("example.org."), "", 0) {
		t.Error("a rule that cannot be parsed allows an update")
	}
}

// Without a rule, only queries are allowed. With a rule for queries, they are restricted to the
// specified clients.
func TestOperations(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"k.", "other."} {
		if _, err := f.AddKey(t.Context(), testKey(name)); err != nil {
			t.Fatal(err)
		}
	}
	zone := record.MustName("example.org.")
	open := record.MustName("open.test.")
	prefix := []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	for _, r := range []Rule{
		{Zone: zone, Key: record.MustName("k."), Allow: Transfer | Query},
		{Zone: zone, Prefixes: prefix, Allow: Notify},
		{Zone: open, Key: record.MustName("k."), Prefixes: prefix, Allow: Update},
	} {
		if _, _, err := f.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	s := f.snapshot(NewCache(f.Secret))
	guards := s.Guards(nil)
	near := netip.MustParseAddr("192.0.2.1")
	far := netip.MustParseAddr("198.51.100.1")
	for _, from := range []netip.Addr{near, far} {
		for _, key := range []record.Name{"", record.MustName("k."), record.MustName("other.")} {
			for _, z := range []record.Name{zone, open, record.MustName("a.example.org.")} {
				client := Client{From: from, Key: key}
				k := key == record.MustName("k.")
				for op, want := range map[Operation]bool{
					Transfer: z == zone && k,
					Notify:   z == zone && from == near,
					Update:   z == open && from == near && k,
				} {
					if got := s.Allows(client, op, z, "", 0); got != want {
						t.Errorf("%v from %v with %q in %v: %v, want %v", op.Names(), from, key, z, got, want)
					}
				}
				if got, want := guards.MayQuery(client, z.Key()), z != zone || k; got != want {
					t.Errorf("query from %v with %q in %v: %v, want %v", from, key, z, got, want)
				}
			}
		}
	}
	if guards == nil {
		t.Error("queries are not restricted")
	}
	v := f.store.View()
	text := strings.Replace(string(v.Setting(record.SettingRules)), `"owner"`, `"from_a_newer_build":1,"owner"`, 1)
	v.Close()
	f.store.Must(record.Op{Kind: record.OpSetting, Type: record.SettingRules, Data: [][]byte{[]byte(text)}})
	s = f.snapshot(NewCache(f.Secret))
	client := (Client{From: near, Key: record.MustName("k.")})
	if s.Guards(nil).MayQuery(client, zone.Key()) || s.Allows(client, Transfer, zone, "", 0) {
		t.Error("a query rule that cannot be parsed allows access to the zone")
	}
}

// Only clients that may transfer a catalog zone, or that a rule specifies, may query it (RFC 9432
// section 7).
func TestCatalogZonesAreRestricted(t *testing.T) {
	f := newFixture(t)
	cat := record.MustName("Cat.test.")
	bare := record.MustName("bare.test.")
	_, err := f.AddKey(t.Context(),
		&tsig.Key{Name: record.MustName("k."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: []byte("0123456789abcdef0123456789abcdef")})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []Rule{
		{Zone: cat, Key: record.MustName("k."), Allow: Transfer},
		{Zone: cat, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}, Allow: Query},
		{Zone: cat, Prefixes: []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")}, Allow: Notify | Update},
	} {
		if _, _, err := f.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	g := f.snapshot(NewCache(f.Secret)).Guards([]record.Name{cat, bare})
	for _, tt := range []struct {
		from, key string
		zone      record.Name
		may       bool
	}{
		{"192.0.2.1", "", cat, true},
		{"203.0.113.1", "k.", cat, true},
		{"203.0.113.1", "", cat, false},
		{"198.51.100.1", "", cat, false},
		{"192.0.2.1", "k.", bare, false},
		{"203.0.113.1", "", record.MustName("test."), true},
	} {
		client := Client{From: netip.MustParseAddr(tt.from)}
		if tt.key != "" {
			client.Key = record.MustName(tt.key)
		}
		if got := g.MayQuery(client, tt.zone.Key()); got != tt.may {
			t.Errorf("%s with %q in %v: %v", tt.from, tt.key, tt.zone, got)
		}
	}
	if new(Snapshot).Guards(nil) != nil {
		t.Error("queries are restricted without rules and catalog zones")
	}
}

// A restore invalidates the previous rules of all nodes, even if the number of keys and rules is
// the same.
func TestRestoredInvalidatesOldState(t *testing.T) {
	for used, old := range [][]byte{nil, counterValue(2, 1, 1)} {
		now := Restored(old, time.Now())
		if binary.BigEndian.Uint64(now) <= 1<<32 || string(now[8:]) != string(counterValue(0, used, used)[8:]) {
			t.Errorf("%x is restored as %x", old, now)
		}
	}
}

// A rule for all zones applies in addition to the rules of a zone, and never restricts queries.
func TestEveryZone(t *testing.T) {
	f := newFixture(t)
	if _, err := f.AddKey(t.Context(), testKey("k.")); err != nil {
		t.Fatal(err)
	}
	zone := record.MustName("example.org.")
	other := record.MustName("other.test.")
	for _, r := range []Rule{
		{Zone: EveryZone, Key: record.MustName("k."), Allow: Transfer},
		{Zone: zone, Prefixes: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}, Allow: Transfer},
	} {
		if _, _, err := f.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	_, _, err := f.AddRule(t.Context(), Rule{Zone: EveryZone, Key: record.MustName("k."), Allow: Query})
	if err == nil || !strings.Contains(err.Error(), "query_acl") {
		t.Errorf("query rule for all zones: %v", err)
	}
	s := f.snapshot(NewCache(f.Secret))
	key := Client{From: netip.MustParseAddr("198.51.100.1"), Key: record.MustName("k.")}
	addr := Client{From: netip.MustParseAddr("192.0.2.1")}
	for _, tt := range []struct {
		rule string
		who  Client
		op   Operation
		zone record.Name
		want bool
	}{
		{"key, in a zone with its own rule", key, Transfer, zone, true},
		{"key, in a zone without a rule", key, Transfer, other, true},
		{"key, other operation", key, Update, other, false},
		{"address, in its zone", addr, Transfer, zone, true},
		{"address, in another zone", addr, Transfer, other, false},
	} {
		if got := s.Allows(tt.who, tt.op, tt.zone, "", 0); got != tt.want {
			t.Errorf("%s: Allows = %v, want %v", tt.rule, got, tt.want)
		}
	}
	if s.Guards(nil) != nil {
		t.Error("the rule restricts queries")
	}
	if g := s.Guards([]record.Name{other}); !g.MayQuery(key, other.Key()) || g.MayQuery(addr, other.Key()) {
		t.Error("a catalog zone must be restricted to clients that may transfer all zones")
	}
}

// A rule with a token only applies to that token, and no other rules apply to it.
func TestTokenRules(t *testing.T) {
	zone := record.MustName("example.org.")
	name := record.MustName("_acme-challenge.example.org.")
	here := netip.MustParsePrefix("127.0.0.0/8")
	s := newSnapshot([]*Rule{
		{Zone: zone, Token: "acme", Allow: Update, Match: MatchSubtree, Owner: name, Types: []record.Type{record.TypeTXT}},
		{Zone: zone, Prefixes: []netip.Prefix{here}, Allow: Update, Types: []record.Type{record.TypeA}},
	})
	from := here.Addr()
	for _, tt := range []struct {
		rule string
		who  Client
		t    record.Type
		want bool
	}{
		{"rule of the token", Client{Token: "acme", From: from}, record.TypeTXT, true},
		{"rule of its address", Client{Token: "acme", From: from}, record.TypeA, false},
		{"other token", Client{Token: "other", From: from}, record.TypeTXT, false},
		{"DNS message", Client{From: from}, record.TypeTXT, false},
		{"DNS message, rule of its address", Client{From: from}, record.TypeA, true},
	} {
		if got := s.Allows(tt.who, Update, zone, name, tt.t); got != tt.want {
			t.Errorf("%s: Allows = %v, want %v", tt.rule, got, tt.want)
		}
	}
	for _, r := range []Rule{
		{Zone: zone, Token: "acme", Allow: Query},
		{Zone: zone, Token: "acme", Key: name, Allow: Update},
		{Zone: zone, Token: "acme", Allow: Update, Match: MatchSelf},
	} {
		if r.Check() == nil {
			t.Errorf("%+v was accepted", r)
		}
	}
}

// A rule for a user or group only applies to them, and no other rules apply to them.
func TestUserRules(t *testing.T) {
	f := newFixture(t)
	zone := record.MustName("example.com.")
	name := record.MustName("www.example.com.")
	for _, r := range []Rule{
		{Zone: zone, Person: "carol", Allow: Update, Match: MatchExact, Owner: name, Types: []record.Type{record.TypeA}},
		{Zone: zone, Group: "web team", Allow: Update, Match: MatchExact, Owner: name, Types: []record.Type{record.TypeTXT}},
		{
			Zone: zone, Prefixes: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}, Allow: Update,
			Match: MatchExact, Owner: name, Types: []record.Type{record.TypeMX},
		},
		{Zone: EveryZone, Person: "dave", Allow: Update, Match: MatchSubtree, Owner: name},
	} {
		if _, _, err := f.AddRule(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	v := f.store.View()
	defer v.Close()
	s := NewCache(f.Secret).At(v)
	from := netip.MustParseAddr("192.0.2.1")
	for _, tt := range []struct {
		rule  string
		who   Client
		types string
	}{
		{"user", Client{Person: "carol"}, "A"},
		{"group", Client{Person: "sso/eve", Groups: []string{"other", "web team"}}, "TXT"},
		{"both", Client{Person: "carol", Groups: []string{"web team"}}, "A TXT"},
		{"token with the name of a user", Client{Token: "carol"}, ""},
		{"other user", Client{Person: "eve"}, ""},
		{"not logged in", Client{}, "MX"},
	} {
		tt.who.From = from
		var may []string
		for _, one := range []record.Type{record.TypeA, record.TypeTXT, record.TypeMX} {
			if s.Allows(tt.who, Update, zone, name, one) {
				may = append(may, one.String())
			}
		}
		if got := strings.Join(may, " "); got != tt.types {
			t.Errorf("%s may change %q, want %q", tt.rule, got, tt.types)
		}
	}
	dave := Client{Person: "dave", From: from}
	for apex, sees := range map[string]bool{
		"example.com.":       true,
		"www.example.com.":   true,
		"a.www.example.com.": true,
		"other.example.com.": false,
		"example.org.":       false,
	} {
		if s.Allows(dave, Update, record.MustName(apex), "", 0) != sees {
			t.Errorf("rule for a name in all zones: %s is visible: %t", apex, !sees)
		}
	}
	for _, r := range []Rule{
		{Zone: zone, Person: "carol", Group: "web", Allow: Update},
		{Zone: zone, Person: "carol", Allow: Transfer},
		{Zone: zone, Group: "a\nb", Allow: Update},
	} {
		if r.Check() == nil {
			t.Errorf("a rule was accepted: %+v", r)
		}
	}
}

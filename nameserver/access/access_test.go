package access

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access/tsig"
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
	require.NoError(t, Init(path))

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

// current returns a snapshot of the stored keys and rules.
func (f *fixture) current() *Snapshot { return f.snapshot(NewCache(f.Secret)) }

func (f *fixture) addKeys(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		_, err := f.AddKey(t.Context(), testKey(name))
		require.NoError(t, err)
	}
}

func (f *fixture) addRules(t *testing.T, rules ...Rule) {
	t.Helper()
	for _, r := range rules {
		_, _, err := f.AddRule(t.Context(), r)
		require.NoError(t, err)
	}
}

// makeRuleUnreadable adds a field to the first rule, as a newer release might.
func (f *fixture) makeRuleUnreadable() {
	v := f.store.View()
	text := strings.Replace(string(v.Setting(record.SettingRules)), `"owner"`, `"from_a_newer_build":1,"owner"`, 1)
	v.Close()
	f.store.Must(record.Op{Kind: record.OpSetting, Type: record.SettingRules, Data: [][]byte{[]byte(text)}})
}

func prefixList(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }

func TestCacheFollowsKeys(t *testing.T) {
	f := newFixture(t)
	cache := NewCache(f.Secret)
	k, _ := f.snapshot(cache).Key(record.MustName("k."))
	assert.Nil(t, k, "the key exists before it is added")

	f.addKeys(t, "k.")
	s := f.snapshot(cache)
	k, undecryptable := s.Key(record.MustName("k."))
	assert.Equal(t, testKey("k."), k)
	assert.False(t, undecryptable)
	assert.Same(t, s, f.snapshot(cache), "new snapshot without a change")

	_, err := f.RemoveKey(t.Context(), record.MustName("K."))
	require.NoError(t, err)
	k, _ = f.snapshot(cache).Key(record.MustName("k."))
	assert.Nil(t, k, "the key still exists after its removal")
}

func TestKeyNamesAreUniqueInAnyCase(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.")

	_, err := f.AddKey(t.Context(), testKey("K."))

	assert.ErrorContains(t, err, "already")
}

func TestKeyIsRemovedOnlyAfterItsRules(t *testing.T) {
	f := newFixture(t)
	rule := Rule{Zone: record.MustName("example.org."), Key: record.MustName("k."), Allow: Update}
	f.addKeys(t, "k.")
	f.addRules(t, rule)

	_, err := f.RemoveKey(t.Context(), record.MustName("k."))
	assert.ErrorContains(t, err, "acl remove 1", "removing a key that a rule uses")

	_, err = f.RemoveRule(t.Context(), 1)
	assert.NoError(t, err)
	_, err = f.RemoveKey(t.Context(), record.MustName("K."))
	assert.NoError(t, err)

	var missing *NotFoundError
	_, err = f.RemoveKey(t.Context(), record.MustName("k."))
	assert.ErrorAs(t, err, &missing, "removing a removed key")

	_, err = f.RemoveRule(t.Context(), 1)
	assert.ErrorAs(t, err, &missing, "removing a removed rule")

	_, _, err = f.AddRule(t.Context(), rule)
	assert.ErrorAs(t, err, &missing, "adding a rule with a removed key")
}

func TestStoredKeyHidesItsSecret(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.")

	v := f.store.View()
	defer v.Close()
	value := string(v.Setting(record.SettingKeys))
	assert.NotContains(t, value, string(secret))
	assert.Contains(t, value, "hmac-sha256-128")
}

func TestAlteredKeyCannotBeDecrypted(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.")
	v := f.store.View()
	defer v.Close()

	sealed, _ := decodeKey(v.Setting(record.SettingKeys))
	tests := map[string]func(*sealedKey){
		"name":      func(k *sealedKey) { k.Name = "j." },
		"algorithm": func(k *sealedKey) { k.Algorithm = "hmac-sha256" },
		"seal":      func(k *sealedKey) { k.Sealed = "AAAA" + k.Sealed[4:] },
		"length":    func(k *sealedKey) { k.Sealed = k.Sealed[:8] },
	}

	for what, spoil := range tests {
		t.Run(what, func(t *testing.T) {
			k := sealed
			spoil(&k)

			_, err := f.Secret.open(k)

			assert.Error(t, err)
		})
	}
}

func TestKeysNeedTheSecretThatSealedThem(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.")

	f.Secret = newFixture(t).Secret

	k, undecryptable := f.current().Key(record.MustName("k."))
	assert.Nil(t, k)
	assert.True(t, undecryptable)

	_, err := f.AddKey(t.Context(), testKey("j."))
	assert.ErrorContains(t, err, "another secret")
}

// writeFile writes a file with exactly this mode, regardless of the umask, and returns its path.
func writeFile(t *testing.T, path, text string, mode os.FileMode) string {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), mode))
	require.NoError(t, os.Chmod(path, mode))
	return path
}

func TestSecretFile(t *testing.T) {
	dir := t.TempDir()
	digits := strings.Repeat("0f", secretSize)
	tests := map[string]string{
		"no path":            "",
		"no file":            filepath.Join(dir, "none"),
		"too short":          writeFile(t, filepath.Join(dir, "short"), digits[2:], 0o600),
		"not hexadecimal":    writeFile(t, filepath.Join(dir, "text"), strings.Repeat("xy", secretSize), 0o600),
		"readable by others": writeFile(t, filepath.Join(dir, "open"), digits, 0o644),
	}

	for what, path := range tests {
		t.Run(what, func(t *testing.T) {
			_, err := NewSecret(path).read()

			require.ErrorIs(t, err, ErrNoSecret)
			assert.NotContains(t, err.Error(), "0f0f", "the error reveals the content of the file")
		})
	}

	t.Run("a valid file is read and never overwritten", func(t *testing.T) {
		good := writeFile(t, filepath.Join(dir, "good"), digits+"\n", 0o600)

		_, err := NewSecret(good).read()
		assert.NoError(t, err)
		assert.Error(t, Init(good), "a secret file was overwritten")
	})

	t.Run("the file may be created later", func(t *testing.T) {
		late := NewSecret(filepath.Join(dir, "late"))
		_, err := late.read()
		assert.Error(t, err, "the secret was read before its file exists")

		writeFile(t, late.path, digits, 0o600)
		_, err = late.read()
		assert.NoError(t, err)
	})
}

// If the secret file is wrong, the errors say that the right one must be copied, and after that the
// node uses it without a restart.
func TestReplacedSecretFileIsReloaded(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.")
	right, err := os.ReadFile(f.Secret.path)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "restored.key")
	f.Secret = NewSecret(path)

	assertAdvice := func(what string) {
		t.Helper()
		_, err := f.Key(record.MustName("k."))
		_, addErr := f.AddKey(t.Context(), testKey("j."))
		for _, err := range []error{err, addErr} {
			assert.ErrorContains(t, err, "copy the secret_file of the cluster that made its keys to "+path, what)
		}
	}

	assertAdvice("no secret")

	require.NoError(t, Init(path))
	assertAdvice("a new secret")

	require.NoError(t, os.WriteFile(path, right[:9], 0o600))
	assertAdvice("half of the right secret")

	require.NoError(t, os.WriteFile(path, right, 0o600))
	k, _ := f.current().Key(record.MustName("k."))
	assert.NotNil(t, k, "the key cannot be decrypted with the right secret")

	_, err = f.AddKey(t.Context(), testKey("j."))
	assert.NoError(t, err)
}

// Concurrent changes don't overwrite each other.
func TestConcurrentEditors(t *testing.T) {
	f := newFixture(t)
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			for { // an edit gives up after 16 conflicts
				_, err := f.AddKey(t.Context(), testKey(fmt.Sprintf("k%d.", i)))
				if err == nil || !assert.ErrorContains(t, err, "try again") {
					return
				}
			}
		})
	}

	all.Wait()
	keys, err := f.Keys()
	require.NoError(t, err)
	require.Len(t, keys, 8)
	assert.Equal(t, "k7.", keys[7].Name)
	assert.True(t, keys[7].Usable)
}

func TestRules(t *testing.T) {
	tests := []struct {
		text    string // JSON
		wantErr string // part of the error; empty: valid
	}{
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"any"}`, wantErr: ""},
		{
			text: `{"zone":"example.org.","prefixes":["192.0.2.0/24","2001:db8::/32"],"allow":["update"],` +
				`"owner":"subtree:a.example.org.","types":["A","TYPE65280"]}`,
			wantErr: "",
		},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"wildcard:*.a.example.org."}`, wantErr: ""},
		{text: `{"zone":".","key":"k.","allow":["update"],"owner":"wildcard:*."}`, wantErr: ""},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"self"}`, wantErr: ""},
		{text: `{"zone":"example.org.","key":"k.","tls":true,"allow":["transfer"],"owner":"any"}`, wantErr: ""},
		{text: `{"zone":"example.org.","prefixes":["192.0.2.0/24"],"hidden":true,"allow":["query"],"owner":"any"}`, wantErr: ""},
		{text: `{"zone":"example.org.","prefixes":["192.0.2.0/24"],"hidden":true,"allow":["transfer"],"owner":"any"}`, wantErr: "hidden"},
		{text: `{"zone":"example.org.","tls":true,"allow":["transfer"],"owner":"any"}`, wantErr: "a key, a prefix"},
		{text: `{"zone":"example.org.","allow":["update"],"owner":"any"}`, wantErr: "a key, a prefix"},
		{text: `{"key":"k.","allow":["update"],"owner":"any"}`, wantErr: "zone"},
		{text: `{"zone":"example.org.","key":"k.","allow":[],"owner":"any"}`, wantErr: "allows no operation"},
		{text: `{"zone":"example.org.","key":"k.","allow":["update","transfer","notify","query"],"owner":"any"}`, wantErr: ""},
		{text: `{"zone":"example.org.","key":"k.","allow":["cook"],"owner":"any"}`, wantErr: "unknown operation"},
		{text: `{"zone":"example.org.","key":"k.","allow":["transfer"],"owner":"any","types":["A"]}`, wantErr: "only possible for updates"},
		{
			text:    `{"zone":"example.org.","key":"k.","allow":["notify"],"owner":"exact:a.example.org."}`,
			wantErr: "only possible for updates",
		},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"any","deny":true}`, wantErr: "unknown field"},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"exact:example.net."}`, wantErr: "not in the zone"},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"wildcard:a.example.org."}`, wantErr: "must start with"},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"below:a.example.org."}`, wantErr: "subtree:NAME"},
		{text: `{"zone":"example.org.","prefixes":["192.0.2.0/24"],"allow":["update"],"owner":"self"}`, wantErr: "name of the key"},
		{text: `{"zone":"example.org.","key":"k.","allow":["update"],"owner":"any","types":["ANY"]}`, wantErr: "not a record type"},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			var r Rule
			err := json.Unmarshal([]byte(tt.text), &r)
			if tt.wantErr != "" {
				assert.ErrorContains(t, err, tt.wantErr)
				return
			}

			require.NoError(t, err)
			again, err := json.Marshal(r)
			require.NoError(t, err)
			assert.Equal(t, tt.text, string(again))
		})
	}
}

// Only rules with these types allow changes of POOL and ALIAS records, because such records make
// nodes connect to other addresses.
func TestPoolAndAliasNeedExplicitTypes(t *testing.T) {
	tests := []struct {
		types  []record.Type
		rrtype record.Type
		want   bool
	}{
		{types: nil, rrtype: record.TypeA, want: true},
		{types: nil, rrtype: record.TypePool, want: false},
		{types: nil, rrtype: record.TypeAlias, want: false},
		{types: []record.Type{record.TypePool}, rrtype: record.TypePool, want: true},
		{types: []record.Type{record.TypePool}, rrtype: record.TypeAlias, want: false},
		{types: []record.Type{record.TypeA}, rrtype: record.TypePool, want: false},
	}

	for _, tt := range tests {
		r := Rule{Zone: record.MustName("a.test"), Token: "x", Allow: Update, Types: tt.types}
		require.NoError(t, r.Check())
		assert.Equal(t, tt.want, r.coversRRset(Client{Token: "x"}, record.MustName("www.a.test"), tt.rrtype),
			"a rule for types %v allows %v", tt.types, tt.rrtype)
	}
}

func TestMappedPrefixMatchesIPv4Clients(t *testing.T) {
	zone := record.MustName("example.org.")
	client := Client{From: netip.MustParseAddr("192.0.2.1")}

	for _, prefix := range []string{"::ffff:192.0.2.0/120", "::ffff:0.0.0.0/96"} {
		f := newFixture(t)
		f.addRules(t, Rule{Zone: zone, Prefixes: prefixList(prefix), Allow: Transfer})

		assert.True(t, f.current().Allows(client, Transfer, zone, "", 0), prefix)
	}
}

func TestMappedPrefixBeyondIPv4IsRefused(t *testing.T) {
	f := newFixture(t)
	zone := record.MustName("example.org.")
	client := Client{From: netip.MustParseAddr("192.0.2.1")}

	_, _, err := f.AddRule(t.Context(), Rule{Zone: zone, Prefixes: prefixList("::ffff:0.0.0.0/90"), Allow: Transfer})

	require.Error(t, err)
	assert.False(t, f.current().Allows(client, Transfer, zone, "", 0))
}

// A rule for TLS denies all operations over other transports.
func TestRuleWithTLS(t *testing.T) {
	f := newFixture(t)
	zone := record.MustName("example.org.")
	from := netip.MustParseAddr("192.0.2.1")
	f.addRules(t, Rule{Zone: zone, Prefixes: prefixList("192.0.2.0/24"), TLS: true, Allow: Update | Transfer | Notify | Query})

	s := f.current()
	for _, overTLS := range []bool{false, true} {
		client := Client{From: from, TLS: overTLS}
		for _, op := range []Operation{Update, Transfer, Notify} {
			assert.Equal(t, overTLS, s.Allows(client, op, zone, "", 0), "%v", op.Names())
		}
		assert.Equal(t, overTLS, s.QueryRestrictions(nil).MayQuery(client, zone.Key()))
	}
}

// A rule that cannot be parsed allows nothing.
func TestUnreadableRule(t *testing.T) {
	f := newFixture(t)
	rule := Rule{Zone: record.MustName("example.org."), Prefixes: prefixList("0.0.0.0/0"), Allow: Update}
	f.addRules(t, rule)
	client := Client{From: netip.MustParseAddr("::ffff:192.0.2.1")} // IPv4 address on an IPv6 socket
	assert.True(t, f.current().Allows(client, Update, record.MustName("EXAMPLE.org."), "", 0), "the rule allows nothing")

	f.makeRuleUnreadable()

	assert.False(t, f.current().Allows(client, Update, rule.Zone, "", 0))
}

// Without a rule, only queries are allowed. With a rule for queries, they are restricted to the
// specified clients.
func TestOperations(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.", "other.")
	zone := record.MustName("example.org.")
	open := record.MustName("open.test.")
	prefix := prefixList("192.0.2.0/24")
	f.addRules(t,
		Rule{Zone: zone, Key: record.MustName("k."), Allow: Transfer | Query},
		Rule{Zone: zone, Prefixes: prefix, Allow: Notify},
		Rule{Zone: open, Key: record.MustName("k."), Prefixes: prefix, Allow: Update},
	)

	s := f.current()
	restrictions := s.QueryRestrictions(nil)
	require.NotNil(t, restrictions, "queries are not restricted")
	near := netip.MustParseAddr("192.0.2.1")
	far := netip.MustParseAddr("198.51.100.1")

	for _, from := range []netip.Addr{near, far} {
		for _, key := range []record.Name{"", record.MustName("k."), record.MustName("other.")} {
			for _, z := range []record.Name{zone, open, record.MustName("a.example.org.")} {
				client := Client{From: from, Key: key}
				hasKey := key == record.MustName("k.")
				for op, want := range map[Operation]bool{
					Transfer: z == zone && hasKey,
					Notify:   z == zone && from == near,
					Update:   z == open && from == near && hasKey,
				} {
					assert.Equal(t, want, s.Allows(client, op, z, "", 0), "%v from %v with %q in %v", op.Names(), from, key, z)
				}
				assert.Equal(t, z != zone || hasKey, restrictions.MayQuery(client, z.Key()), "query from %v with %q in %v", from, key, z)
			}
		}
	}
}

func TestUnreadableQueryRuleKeepsItsZoneClosed(t *testing.T) {
	f := newFixture(t)
	zone := record.MustName("example.org.")
	client := Client{From: netip.MustParseAddr("192.0.2.1"), Key: record.MustName("k.")}
	f.addKeys(t, "k.")
	f.addRules(t, Rule{Zone: zone, Key: client.Key, Allow: Transfer | Query})

	f.makeRuleUnreadable()

	s := f.current()
	assert.False(t, s.QueryRestrictions(nil).MayQuery(client, zone.Key()))
	assert.False(t, s.Allows(client, Transfer, zone, "", 0))
}

// Only clients that may transfer a catalog zone, or that a rule specifies, may query it (RFC 9432
// section 7).
func TestCatalogZonesAreRestricted(t *testing.T) {
	f := newFixture(t)
	cat := record.MustName("Cat.test.")
	bare := record.MustName("bare.test.")
	f.addKeys(t, "k.")
	f.addRules(t,
		Rule{Zone: cat, Key: record.MustName("k."), Allow: Transfer},
		Rule{Zone: cat, Prefixes: prefixList("192.0.2.0/24"), Allow: Query},
		Rule{Zone: cat, Prefixes: prefixList("198.51.100.0/24"), Allow: Notify | Update},
	)
	restrictions := f.current().QueryRestrictions([]record.Name{cat, bare})

	tests := []struct {
		name      string
		from, key string
		zone      record.Name
		want      bool
	}{
		{name: "a rule for queries", from: "192.0.2.1", zone: cat, want: true},
		{name: "a rule for transfers", from: "203.0.113.1", key: "k.", zone: cat, want: true},
		{name: "no rule for the client", from: "203.0.113.1", zone: cat, want: false},
		{name: "a rule for other operations", from: "198.51.100.1", zone: cat, want: false},
		{name: "a catalog without rules", from: "192.0.2.1", key: "k.", zone: bare, want: false},
		{name: "no catalog", from: "203.0.113.1", zone: record.MustName("test."), want: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			client := Client{From: netip.MustParseAddr(tt.from)}
			if tt.key != "" {
				client.Key = record.MustName(tt.key)
			}

			assert.Equal(t, tt.want, restrictions.MayQuery(client, tt.zone.Key()))
		})
	}
}

func TestQueriesAreUnrestrictedWithoutRulesAndCatalogs(t *testing.T) {
	assert.Nil(t, new(Snapshot).QueryRestrictions(nil))
}

// A rule for all zones applies in addition to the rules of a zone, and never restricts queries.
func TestEveryZone(t *testing.T) {
	f := newFixture(t)
	f.addKeys(t, "k.")
	zone := record.MustName("example.org.")
	other := record.MustName("other.test.")
	f.addRules(t,
		Rule{Zone: EveryZone, Key: record.MustName("k."), Allow: Transfer},
		Rule{Zone: zone, Prefixes: prefixList("192.0.2.0/24"), Allow: Transfer},
	)

	s := f.current()
	key := Client{From: netip.MustParseAddr("198.51.100.1"), Key: record.MustName("k.")}
	addr := Client{From: netip.MustParseAddr("192.0.2.1")}
	tests := []struct {
		rule string
		who  Client
		op   Operation
		zone record.Name
		want bool
	}{
		{rule: "key, in a zone with its own rule", who: key, op: Transfer, zone: zone, want: true},
		{rule: "key, in a zone without a rule", who: key, op: Transfer, zone: other, want: true},
		{rule: "key, other operation", who: key, op: Update, zone: other, want: false},
		{rule: "address, in its zone", who: addr, op: Transfer, zone: zone, want: true},
		{rule: "address, in another zone", who: addr, op: Transfer, zone: other, want: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, s.Allows(tt.who, tt.op, tt.zone, "", 0))
		})
	}

	t.Run("queries are not restricted", func(t *testing.T) {
		assert.Nil(t, s.QueryRestrictions(nil))

		_, _, err := f.AddRule(t.Context(), Rule{Zone: EveryZone, Key: record.MustName("k."), Allow: Query})
		assert.ErrorContains(t, err, "query_acl")
	})

	t.Run("a catalog is open to clients that may transfer all zones", func(t *testing.T) {
		restrictions := s.QueryRestrictions([]record.Name{other})

		assert.True(t, restrictions.MayQuery(key, other.Key()))
		assert.False(t, restrictions.MayQuery(addr, other.Key()))
	})
}

// A rule with a token only applies to that token, and no other rules apply to it.
func TestTokenRules(t *testing.T) {
	zone := record.MustName("example.org.")
	name := record.MustName("_acme-challenge.example.org.")
	here := netip.MustParsePrefix("127.0.0.0/8")
	s := newSnapshot([]*Rule{
		{Zone: zone, Token: "acme", Allow: Update, Match: MatchSubtree, Name: name, Types: []record.Type{record.TypeTXT}},
		{Zone: zone, Prefixes: []netip.Prefix{here}, Allow: Update, Types: []record.Type{record.TypeA}},
	})

	from := here.Addr()
	tests := []struct {
		rule   string
		who    Client
		rrtype record.Type
		want   bool
	}{
		{rule: "rule of the token", who: Client{Token: "acme", From: from}, rrtype: record.TypeTXT, want: true},
		{rule: "rule of its address", who: Client{Token: "acme", From: from}, rrtype: record.TypeA, want: false},
		{rule: "other token", who: Client{Token: "other", From: from}, rrtype: record.TypeTXT, want: false},
		{rule: "DNS message", who: Client{From: from}, rrtype: record.TypeTXT, want: false},
		{rule: "DNS message, rule of its address", who: Client{From: from}, rrtype: record.TypeA, want: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, s.Allows(tt.who, Update, zone, name, tt.rrtype))
		})
	}
}

func TestInvalidRulesForTokensAndUsers(t *testing.T) {
	zone := record.MustName("example.org.")
	tests := map[string]Rule{
		"a token for queries":                   {Token: "acme", Allow: Query},
		"a token and a key":                     {Token: "acme", Key: record.MustName("k."), Allow: Update},
		"self for a token that is no host name": {Token: "acme", Allow: Update, Match: MatchSelf},
		"a user and a group":                    {User: "carol", Group: "web", Allow: Update},
		"a user for transfers":                  {User: "carol", Allow: Transfer},
		"a line break in a group":               {Group: "a\nb", Allow: Update},
	}

	for name, rule := range tests {
		t.Run(name, func(t *testing.T) {
			rule.Zone = zone
			assert.Error(t, rule.Check())
		})
	}
}

// A rule for a user or group only applies to them, and no other rules apply to them.
func TestUserRules(t *testing.T) {
	f := newFixture(t)
	zone := record.MustName("example.com.")
	name := record.MustName("www.example.com.")
	rules := []Rule{
		{Zone: zone, User: "carol", Allow: Update, Match: MatchExact, Name: name, Types: []record.Type{record.TypeA}},
		{Zone: zone, Group: "web team", Allow: Update, Match: MatchExact, Name: name, Types: []record.Type{record.TypeTXT}},
		{
			Zone:     zone,
			Prefixes: prefixList("0.0.0.0/0"),
			Allow:    Update,
			Match:    MatchExact,
			Name:     name,
			Types:    []record.Type{record.TypeMX},
		},
		{Zone: EveryZone, User: "dave", Allow: Update, Match: MatchSubtree, Name: name},
	}
	f.addRules(t, rules...)
	s := f.current()
	from := netip.MustParseAddr("192.0.2.1")

	tests := []struct {
		rule  string
		who   Client
		types string
	}{
		{rule: "user", who: Client{User: "carol"}, types: "A"},
		{rule: "group", who: Client{User: "sso/eve", Groups: []string{"other", "web team"}}, types: "TXT"},
		{rule: "both", who: Client{User: "carol", Groups: []string{"web team"}}, types: "A TXT"},
		{rule: "token with the name of a user", who: Client{Token: "carol"}, types: ""},
		{rule: "other user", who: Client{User: "eve"}, types: ""},
		{rule: "not logged in", who: Client{}, types: "MX"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			tt.who.From = from
			var allowed []string
			for _, rrtype := range []record.Type{record.TypeA, record.TypeTXT, record.TypeMX} {
				if s.Allows(tt.who, Update, zone, name, rrtype) {
					allowed = append(allowed, rrtype.String())
				}
			}
			assert.Equal(t, tt.types, strings.Join(allowed, " "))
		})
	}

	dave := Client{User: "dave", From: from}
	for apex, sees := range map[string]bool{
		"example.com.":       true,
		"www.example.com.":   true,
		"a.www.example.com.": true,
		"other.example.com.": false,
		"example.org.":       false,
	} {
		assert.Equal(t, sees, s.Allows(dave, Update, record.MustName(apex), "", 0), "rule for a name in all zones: %s", apex)
	}
}

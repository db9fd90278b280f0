package record

import (
	"slices"
	"testing"
)

func TestServerNameOfNewPools(t *testing.T) {
	const bare, named = "192.0.2.1 check=https:/health", "192.0.2.1 check=https:/health name=www.example.org"
	inView := func(data string) string {
		v := InView{View: "office", Type: TypePool, TTL: 60, RData: []byte(data)}
		return string(v.RDataOf())
	}
	for _, tt := range []struct {
		rule, owner string
		t           Type
		data, want  string
		stored      []string
	}{
		{"an HTTPS check requests the owner", "WWW.example.org.", TypePool, bare, named, []string{named, bare}},
		{
			"an explicit name is kept", "www.example.org.", TypePool, "192.0.2.1 check=https:/ name=example.org",
			"192.0.2.1 check=https:/ name=example.org", nil,
		},
		{"the owner as an explicit name", "www.example.org.", TypePool, named, named, []string{named, bare}},
		{"an HTTP check gets no name", "www.example.org.", TypePool, "192.0.2.1 check=http:/", "192.0.2.1 check=http:/", nil},
		{"a pool without a check", "www.example.org.", TypePool, "192.0.2.1", "192.0.2.1", nil},
		{"a wildcard is not a host name", "*.example.org.", TypePool, bare, bare, nil},
		{"a pool in a view", "www.example.org.", TypeView, inView(bare), inView(named), []string{inView(named), inView(bare)}},
		{"another record", "www.example.org.", TypeTXT, bare, bare, nil},
	} {
		owner := MustName(tt.owner)
		if got := string(WithServerName(owner, tt.t, []byte(tt.data))); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.rule, got, tt.want)
		}
		if tt.stored == nil {
			tt.stored = []string{tt.want}
		}
		var stored []string
		for _, d := range StoredForms(owner, tt.t, []byte(tt.data)) {
			stored = append(stored, string(d))
		}
		if !slices.Equal(stored, tt.stored) {
			t.Errorf("%s: it may be stored as %q, want %q", tt.rule, stored, tt.stored)
		}
	}
}

// Releases up to feature level 5 do not support checks that follow redirects.
func TestRedirectsNeedLevelSix(t *testing.T) {
	pool := []byte("192.0.2.1 check=http:/ redirects=3")
	if err := CheckRData(TypePool, pool); err != nil {
		t.Fatal(err)
	}
	v := InView{View: "office", Type: TypePool, TTL: 60, RData: pool}
	for _, tt := range []struct {
		rule string
		c    Change
		want uint16
	}{
		{"a pool", Change{Ops: []Op{{Kind: OpReplaceRRset, Name: Root, Type: TypePool, Data: [][]byte{pool}}}}, 6},
		{
			"one of several independent ops",
			Change{
				Independent: true,
				Ops:         []Op{{Kind: OpAdd, Name: Root, Type: TypeA}, {Kind: OpAdd, Name: Root, Type: TypePool, Data: [][]byte{pool}}},
			},
			6,
		},
		{"a pool in a view", Change{Ops: []Op{{Kind: OpAdd, Name: Root, Type: TypeView, Data: [][]byte{v.RDataOf()}}}}, 6},
		{
			"a pool without redirects",
			Change{Ops: []Op{{Kind: OpAdd, Name: Root, Type: TypePool, Data: [][]byte{[]byte("192.0.2.1 check=http:/redirects")}}}},
			5,
		},
		{"independent ops without any", Change{Independent: true, Ops: []Op{{Kind: OpAdd, Name: Root, Type: TypePool}}}, 5},
		{"a text", Change{Ops: []Op{{Kind: OpAdd, Name: Root, Type: TypeTXT, Data: [][]byte{pool}}}}, 1},
	} {
		if got := tt.c.version(); got != tt.want {
			t.Errorf("%s: version %d, want %d", tt.rule, got, tt.want)
		}
	}
}

package bind

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
)

// viewWith returns a view with one zone, whose file has the name of the view.
func viewWith(name, clients, apex, options string) string {
	return fmt.Sprintf(`view %s { match-clients { %s }; recursion no; allow-transfer { none; };
		zone %s { type master; file "%[1]s"; %[4]s }; };`, name, clients, apex, options)
}

func TestSignedQueryGetsTheViewOfItsKey(t *testing.T) {
	world := viewWith("world", "any;", "z", "")
	tests := []struct {
		name, views string
		want        []string
	}{
		{
			name:  "a key for the outside",
			views: viewWith("office", "!key a; 10/8;", "z", "") + world,
			want:  []string{"z. world\n  @office office\nview world [] key=a.\nview office [10.0.0.0/8]\n"},
		},
		{
			name:  "an earlier view takes the key",
			views: viewWith("guest", "10.7/16;", "z", "") + viewWith("office", "key a; 10/8;", "z", "") + world,
			want:  []string{"view guest [10.7.0.0/16] key=a.@10.7.0.0/16\n", "view office [10.0.0.0/8] key=a.\n"},
		},
		{
			name:  "a zone that the view of the key lacks",
			views: viewWith("office", "!key a; 10/8;", "lan", "") + world,
			want: []string{
				"lan. office\n  --prefix 10.0.0.0/8 --except-key a. --allow query --hidden\n",
				"  --key a. --allow query --hidden\n",
			},
		},
		{
			name:  "a version that refuses its key from outside",
			views: viewWith("office", "key a; 10/8;", "z", "allow-query { 10/8; };") + world,
			want: []string{
				"  --prefix 0.0.0.0/0 --prefix ::/0 --except-key a. --allow query\n",
				"  --key a. --prefix 10.0.0.0/8 --allow query\n",
			},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, keys+tt.views, plan.Options{})

			for _, want := range tt.want {
				assert.Contains(t, text, want)
			}
		})
	}
}

func TestKeysThatDoNotFitInAViewOpenNothing(t *testing.T) {
	var definitions, entering, leaving string
	for i := range 400 {
		definitions += fmt.Sprintf(`key host%d.lan.test { algorithm hmac-sha256; secret "c2VjcmV0"; };`, i)
		entering += fmt.Sprintf("key host%d.lan.test; ", i)
		leaving += fmt.Sprintf("!key host%d.lan.test; ", i)
	}
	world := viewWith("world", "any;", "z", "")

	t.Run("keys for the inside", func(t *testing.T) {
		text := planText(t, definitions+viewWith("office", entering+"10/8;", "z", "")+world, plan.Options{})

		assert.Contains(t, text, "z. world\n  @office office\nview office [10.0.0.0/8] key=host0.lan.test.")
		assert.Contains(t, text, "for queries, the address selects it")
	})

	t.Run("keys for the outside", func(t *testing.T) {
		text := planText(t, definitions+viewWith("office", leaving+"10/8;", "z", "")+world, plan.Options{})

		assert.True(t, strings.HasPrefix(text, "ERROR"), text)
		assert.Contains(t, text, "too many keys select a view")
	})
}

func TestOtherAddressesOfLocalhostGetNothing(t *testing.T) {
	views := viewWith("local", "localhost;", "local", "") + viewWith("office", "10.0.0.0/30;", "lan", "allow-update { any; };")
	tests := []struct {
		name, options string
		addresses     []netip.Addr
	}{
		{name: "an address of this host", addresses: []netip.Addr{netip.MustParseAddr("10.0.0.1")}},
		{name: "a listen address", options: "options { listen-on port 53 { 10.0.0.1; }; };"},
		{name: "a source address", options: "options { query-source address 10.0.0.1; };"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, tt.options+views, plan.Options{Addresses: tt.addresses})

			assert.Contains(t, text, "local. local\n  --prefix 127.0.0.1/32 --prefix ::1/128 --allow query --hidden\n")
			assert.Contains(t, text, "  --prefix 10.0.0.0/32 --prefix 10.0.0.2/31 --allow update\n")
			assert.Contains(t, text, "  --prefix 10.0.0.0/32 --prefix 10.0.0.2/31 --allow query --hidden\n")
		})
	}
}

func TestNegatedLocalhostDeniesTheOtherAddresses(t *testing.T) {
	host := plan.Options{Addresses: []netip.Addr{netip.MustParseAddr("10.0.0.1")}}

	text := planText(t, zone("allow-transfer { !localhost; 10.0.0.0/31; };"), host)

	assert.Contains(t, text, "  --prefix 10.0.0.0/32 --allow transfer\n")
}

package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestInitialNodeGetsItsAddresses(t *testing.T) {
	tests := []struct{ rule, text, raft, query string }{
		{"only an address", "ns1=192.0.2.1", "192.0.2.1:4321", "192.0.2.1:53"},
		{"both ports", "ns1=192.0.2.1:5000:5353", "192.0.2.1:5000", "192.0.2.1:5353"},
		{"a name: DNS at all addresses", "ns1=ns1.example.org:5000", "ns1.example.org:5000", ":53"},
		{"localhost is not a wildcard", "ns1=localhost:5000:5353", "localhost:5000", "localhost:5353"},
		{"IPv6", "ns1=[2001:db8::1]:5000:5353", "[2001:db8::1]:5000", "[2001:db8::1]:5353"},
		{"IPv6 without ports", "ns1=[2001:db8::1]", "[2001:db8::1]:4321", "[2001:db8::1]:53"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			n, err := ParseInitialNode(tt.text)

			require.NoError(t, err)
			assert.Equal(t, tt.raft, n.RaftLoc)
			assert.Equal(t, tt.query, n.QueryLoc[0])
		})
	}
}

func TestInvalidInitialNodeIsRefused(t *testing.T) {
	tests := []struct{ rule, text, err string }{
		{"IPv6 without brackets", "ns1=2001:db8::1", "brackets"},
		{"an address with a final dot", "ns1=192.0.2.1.", "invalid IP address"},
		{"no id", "192.0.2.1", "has no ="},
		{"a bad id", "n s=192.0.2.1", "invalid node ID"},
		{"no host", "ns1=:4321", "has no host"},
		{"wildcard address", "ns1=0.0.0.0", "can reach"},
		{"a bracket left open", "ns1=[2001:db8::1", "without a closing ]"},
		{"text after the bracket", "ns1=[2001:db8::1]x", "without a closing ]"},
		{"four ports", "ns1=192.0.2.1:1:2:3:4", "more than three ports"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := ParseInitialNode(tt.text)

			assert.ErrorContains(t, err, tt.err)
		})
	}
}

func TestInitial(t *testing.T) {
	tests := []struct {
		rule      string
		nodes     []string
		operators []string
		err       string
	}{
		{rule: "one node is enough", nodes: []string{"ns1=192.0.2.1"}, operators: []string{"192.0.2.1:8053"}},
		{
			rule:      "in the order of ids",
			nodes:     []string{"10=192.0.2.3", "2=192.0.2.2"},
			operators: []string{"192.0.2.2:8053", "192.0.2.3:8053"},
		},
		{
			rule:      "three nodes on one host",
			nodes:     []string{"1=127.0.0.1:4321:10053", "2=127.0.0.1:4322:8053", "3=127.0.0.1:8054:10073"},
			operators: []string{"127.0.0.1:8055", "127.0.0.1:8056", "127.0.0.1:8057"},
			err:       "",
		},
		{
			rule:      "explicit operator port",
			nodes:     []string{"1=127.0.0.1:4321:10053", "2=127.0.0.1:4322:10063:8053"},
			operators: []string{"127.0.0.1:8054", "127.0.0.1:8053"},
			err:       "",
		},
		{
			rule:      "wildcards on different hosts",
			nodes:     []string{"ns1=ns1.example.org", "ns2=ns2.example.org"},
			operators: []string{"ns1.example.org:8053", "ns2.example.org:8053"},
			err:       "",
		},
		{rule: "one name, twice", nodes: []string{"ns1=ns1.example.org", "ns2=NS1.example.org:4322"}, err: `":53" is already used`},
		{rule: "a port of two nodes", nodes: []string{"1=127.0.0.1", "2=127.0.0.1"}, err: "is already used by"},
		{rule: "an id twice", nodes: []string{"1=192.0.2.1", "1=192.0.2.2"}, err: "duplicate node ID"},
		{rule: "a bad port", nodes: []string{"1=192.0.2.1:99999"}, err: "from 1 to 65535"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var nodes []Node
			for _, text := range tt.nodes {
				n, err := ParseInitialNode(text)
				require.NoError(t, err)
				nodes = append(nodes, n)
			}

			_, conf, err := InitialConfig("prod", nodes)
			if tt.err != "" {
				require.ErrorContains(t, err, tt.err)
				return
			}
			require.NoError(t, err)

			var operators []string
			for _, n := range conf.Nodes {
				operators = append(operators, n.OperatorLoc)
			}
			assert.Equal(t, tt.operators, operators)

			var httpListeners []string
			for _, n := range conf.Nodes {
				listener := hostOf(n.RaftLoc) + " " + n.HTTPLoc
				assert.Regexp(t, `^127\.0\.0\.1:`, n.HTTPLoc)
				assert.NotContains(t, httpListeners, listener)
				httpListeners = append(httpListeners, listener)
			}

			assert.True(t, conf.TLS())
			assert.NotEmpty(t, conf.SecretFile)
		})
	}
}

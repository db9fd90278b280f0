package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/util/usertext"
)

// commonKeys are the keys that the files of all hosts should share, since the cluster cannot store them.
var commonKeys = []string{
	"cluster", "tls", "secret_file", "timeouts", "openid", "auto_join", "http_auth", "http_plaintext", "primary_ca_file", "upgrade_after",
}

// HostFile describes the configuration of a host of `eider setup`, which lists only its own node.
type HostFile struct {
	Base       []byte // a valid configuration with the other keys; may be nil
	OnlyCommon bool   // Base belongs to another host, so its overrides of the cluster's settings are omitted
	Cluster    string
	Node       Node // from ParseInitialNode or ParseInitialWitness
	Join       []string
	BackupDir  string // "": that of Base
}

// Encode returns the text of the file, and its content.
func (h HostFile) Encode() ([]byte, *Config, error) {
	keys := map[string]json.RawMessage{"tls": encode(map[string]string{"ca_file": InitialCAFile})}
	if h.Base != nil {
		base, err := usertext.Decode(h.Base)
		if err != nil {
			return nil, nil, err
		}
		if err := json.Unmarshal(strictJSON(base), &keys); err != nil {
			return nil, nil, err
		}
	}

	maps.DeleteFunc(keys, func(key string, _ json.RawMessage) bool {
		isReplaced := slices.Contains([]string{"nodes", "join", "expect", "plaintext"}, key)
		return isReplaced || (h.OnlyCommon && !slices.Contains(commonKeys, key))
	})

	keys["cluster"] = encode(h.Cluster)
	keys["bootstrap"] = encode(false)
	if keys["secret_file"] == nil {
		keys["secret_file"] = encode(SecretFileName)
	}
	if len(h.Join) > 0 {
		keys["join"] = encode(h.Join[:min(len(h.Join), MaxJoin)])
	}
	if h.BackupDir != "" {
		backup := map[string]any{}
		_ = json.Unmarshal(keys["backup"], &backup) // the key may be missing
		backup["dir"] = h.BackupDir
		keys["backup"] = encode(backup)
	}

	n := h.Node
	host, _, _ := net.SplitHostPort(n.RaftLoc)
	n.OperatorLoc = cmp.Or(n.OperatorLoc, net.JoinHostPort(host, n.shiftPort(initialOperatorPort)))
	if !isLoopback(host) { // 127.0.0.2 keeps its node apart from that at 127.0.0.1
		host = "127.0.0.1"
	}
	n.HTTPLoc = cmp.Or(n.HTTPLoc, net.JoinHostPort(host, n.shiftPort(initialHTTPPort)))

	b := bytes.NewBufferString("{\n")
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		fmt.Fprintf(b, "  %s: %s,\n", encode(key), keys[key])
	}
	fmt.Fprintf(b, "  \"nodes\": {\n    %s\n  }\n}\n", n.initialText())
	conf, err := Parse(b.Bytes(), FileName)
	return b.Bytes(), conf, err
}

// shiftPort moves a default port along with the cluster port, so that several nodes can share a host.
func (n Node) shiftPort(base int) string {
	const span = 1000
	port, _ := strconv.Atoi(portOf(n.RaftLoc)) // Parse reports an invalid one
	return strconv.Itoa(base + ((port-initialRaftPort)%span+span)%span)
}

func portOf(loc string) string { return loc[strings.LastIndexByte(loc, ':')+1:] }

// encode returns a value of strings, numbers, lists and maps as JSON, which cannot fail.
func encode(v any) json.RawMessage {
	b, _ := json.Marshal(v)
	return b
}

func (c *Config) bootstrapValue() value {
	var allowed bool
	return boolValue(&allowed, "false").omitIf(!c.NoBootstrap).then(func(*decoder, string) { c.NoBootstrap = !allowed })
}

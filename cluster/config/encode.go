package config

import (
	"bytes"
	"encoding/json"
	"net/netip"
)

// MarshalJSON returns the effective configuration, including defaults, in the format of the file.
// Parse turns it into an equal Config.
func (c *Config) MarshalJSON() ([]byte, error) {
	type node struct {
		RaftLoc  string            `json:"raft_loc"`
		Listen   string            `json:"raft_listen,omitempty"`
		QueryLoc any               `json:"query_loc"`
		QueryTLS any               `json:"query_tls_loc,omitempty"`
		QUIC     any               `json:"query_quic_loc,omitempty"`
		HTTPS    any               `json:"query_https_loc,omitempty"`
		Proxies  []netip.Prefix    `json:"proxy_from,omitempty"`
		Cert     string            `json:"query_cert_file,omitempty"`
		Key      string            `json:"query_key_file,omitempty"`
		XDP      []string          `json:"query_xdp,omitempty"`
		AdminLoc string            `json:"admin_loc,omitempty"`
		Operator string            `json:"operator_loc,omitempty"`
		HTTPLoc  string            `json:"http_loc,omitempty"`
		External string            `json:"external_url,omitempty"`
		HTTPCert string            `json:"http_cert_file,omitempty"`
		HTTPKey  string            `json:"http_key_file,omitempty"`
		DataDir  string            `json:"data_dir,omitempty"`
		RaftDir  string            `json:"raft_dir,omitempty"`
		LogStore string            `json:"log_store,omitempty"`
		Audit    string            `json:"audit_file,omitempty"`
		CertFile string            `json:"cert_file,omitempty"`
		KeyFile  string            `json:"key_file,omitempty"`
		Voter    bool              `json:"voter"`
		Labels   map[string]string `json:"labels,omitempty"`
		Stale    string            `json:"stale_limit,omitempty"`
		Answer   string            `json:"stale_answer,omitempty"`
		Dnstap   *dnstap           `json:"dnstap,omitempty"`
	}
	var nodes bytes.Buffer // a map would lose the order of the IDs
	nodes.WriteByte('{')
	for i, n := range c.Nodes {
		key, err := json.Marshal(n.ID)
		if err != nil {
			return nil, err
		}
		value, err := json.Marshal(node{n.RaftLoc, n.RaftListen, oneOrAll(n.QueryLoc), oneOrNone(n.QueryTLSLoc), oneOrNone(n.QueryQUICLoc), oneOrNone(n.QueryHTTPSLoc), n.ProxyFrom, n.QueryCert, n.QueryKey, n.QueryXDP, n.AdminLoc, n.OperatorLoc, n.HTTPLoc, n.ExternalURL, n.HTTPCert, n.HTTPKey, n.DataDir, n.RaftDir, n.LogStore, n.AuditFile, n.CertFile, n.KeyFile, n.Voter, n.Labels, n.Stale.limit(), n.Stale.Answer, n.Dnstap.json()})
		if err != nil {
			return nil, err
		}
		if i > 0 {
			nodes.WriteByte(',')
		}
		nodes.Write(key)
		nodes.WriteByte(':')
		nodes.Write(value)
	}
	nodes.WriteByte('}')
	type timeouts struct {
		Propose     string `json:"propose"`
		Heartbeat   string `json:"heartbeat"`
		Election    string `json:"election"`
		LeaderLease string `json:"leader_lease"`
		Commit      string `json:"commit"`
	}
	type limits struct {
		UDPSize        int  `json:"udp_size"`
		TCPConnections int  `json:"tcp_connections"`
		TCPPerClient   int  `json:"tcp_per_client"`
		Transfers      int  `json:"transfers"`
		TransferRate   int  `json:"transfer_rate"`
		PullMemory     int  `json:"pull_memory"`
		Workers        int  `json:"workers"`
		WorkerNice     int  `json:"worker_nice"`
		TuneThreads    bool `json:"tune_threads"`

		TrailingEntries int `json:"trailing_entries"`
		SnapshotEntries int `json:"snapshot_entries"`

		VerifyEvery string `json:"verify_every"`

		DeletedFor    string `json:"deleted_for"`
		DeletedMemory int    `json:"deleted_memory"`

		RRL       int            `json:"rrl"`
		RRLSlip   int            `json:"rrl_slip"`
		RRLExempt []netip.Prefix `json:"rrl_exempt"`
	}
	type acl struct {
		Allow []netip.Prefix `json:"allow"`
		Deny  []netip.Prefix `json:"deny"`
	}
	type tls struct {
		CAFile string `json:"ca_file"`
	}
	var secure *tls
	if c.TLS() {
		secure = &tls{c.CAFile}
	}
	type backup struct {
		Dir   string `json:"dir"`
		Every string `json:"every"`
		Keep  int    `json:"keep"`
	}
	var backups *backup
	if b := c.Backup; b.Dir != "" {
		backups = &backup{b.Dir, b.Every.String(), b.Keep}
	}
	upgrade := "" // omitted by default, so that older releases can read the output
	if c.UpgradeAfter != DefaultUpgradeAfter {
		upgrade = c.UpgradeAfter.String()
	}
	t, l := c.Timeouts, c.Limits
	return json.Marshal(struct {
		Cluster   string           `json:"cluster"`
		Nodes     json.RawMessage  `json:"nodes"`
		AutoZone  bool             `json:"auto_zone"`
		AutoJoin  bool             `json:"auto_join,omitempty"`
		Upgrade   string           `json:"upgrade_after,omitempty"`
		Plaintext bool             `json:"plaintext"`
		TLS       *tls             `json:"tls,omitempty"`
		Join      []string         `json:"join,omitempty"`
		Expect    int              `json:"expect,omitempty"`
		HTTPAuth  bool             `json:"http_auth,omitempty"`
		HTTPPlain bool             `json:"http_plaintext,omitempty"`
		Secret    string           `json:"secret_file,omitempty"`
		Factor    string           `json:"second_factor,omitempty"`
		OpenID    *openID          `json:"openid,omitempty"`
		PrimaryCA string           `json:"primary_ca_file,omitempty"`
		QueryACL  acl              `json:"query_acl"`
		Checks    []CheckTarget    `json:"check_allow,omitempty"`
		Resolvers []netip.AddrPort `json:"resolvers,omitempty"`
		Backup    *backup          `json:"backup,omitempty"`
		Timeouts  timeouts         `json:"timeouts"`
		Limits    limits           `json:"limits"`
	}{
		c.Cluster, nodes.Bytes(), c.AutoZone, c.AutoJoin, upgrade, c.Plaintext, secure, c.Join, c.Expect, c.HTTPAuth, c.HTTPPlaintext, c.SecretFile, c.SecondFactor, c.OpenID.json(), c.PrimaryCAFile, acl(c.QueryACL), c.CheckAllow, c.Resolvers, backups,
		timeouts{t.Propose.String(), t.Heartbeat.String(), t.Election.String(), t.LeaderLease.String(), t.Commit.String()},
		limits{
			l.UDPSize, l.TCPConnections, l.TCPPerClient, l.Transfers, l.TransferRate, l.PullMemory, l.Workers, l.WorkerNice, l.TuneThreads,
			l.TrailingEntries, l.SnapshotEntries, l.VerifyEvery.String(), l.DeletedFor.String(), l.DeletedMemory, l.RRL, l.RRLSlip, l.RRLExempt,
		},
	})
}

// oneOrAll encodes a list with one element as that element.
func oneOrAll(list []string) any {
	if len(list) == 1 {
		return list[0]
	}
	return list
}

// oneOrNone is like oneOrAll, but returns nil for an empty list.
func oneOrNone(list []string) any {
	if len(list) == 0 {
		return nil
	}
	return oneOrAll(list)
}

// limit returns the value of stale_limit, or "".
func (s Stale) limit() string {
	switch {
	case s.Expire:
		return staleExpire
	case s.Limit > 0:
		return s.Limit.String()
	}
	return ""
}

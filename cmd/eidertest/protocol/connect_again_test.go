package protocol_test

import (
	"regexp"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

const externalDNSKey = "external-dns-zone-test"

// secretIn returns the TSIG secret in the text for a client.
func secretIn(t *testing.T, text string) string {
	t.Helper()
	secret := regexp.MustCompile(`[A-Za-z0-9+/]{43}=`).FindString(text)
	require.NotEmpty(t, secret, text)
	return secret
}

// startWithExternalDNS returns a cluster in which the key of a connected external-dns owns a record.
func startWithExternalDNS(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "connect external-dns zone.test", "connect external-dns zone.test",
		"key rotate "+externalDNSKey+" --secret "+UpdateSecret)
	KeyClient{T: t, Node: c.Nodes[0], Key: externalDNSKey}.Update(nil, dns.RcodeSuccess, "network settings",
		"+wpad A 192.0.2.8", "+shop A 192.0.2.9")
	return c
}

func TestConnectAdoptsOnlyAnUnusedKey(t *testing.T) {
	t.Parallel()
	c := startWithExternalDNS(t)

	t.Run("after the zone was created again", func(t *testing.T) {
		RunLines(t, c, "zone delete zone.test --yes --force", "zone create zone.test")

		out := Run(t, c, "connect", "external-dns", "zone.test")

		assert.Contains(t, out, "gave a new secret to the unused key "+externalDNSKey)
		assert.NotContains(t, out, UpdateSecret)
		assert.Equal(t, secretIn(t, out), secretIn(t, Run(t, c, "key", "export", externalDNSKey)))
		assert.Contains(t, Run(t, c, "acl", "list"), externalDNSKey)
	})

	for _, tt := range []struct{ key, command, use string }{
		{key: "rule", command: "acl add --zone zone.test --key rule --allow transfer", use: "other permissions"},
		{key: "except", command: "acl add --zone zone.test --prefix 10.0.0.1 --except-key except --allow transfer", use: "and rule "},
		{key: "view", command: "view set office key=view", use: "the view office"},
		{key: "target", command: "zone set zone.test notify=127.0.0.1@9%target", use: "the setting notify of zone.test."},
		{key: "primary", command: "zone create copy.test primaries=127.0.0.1@9%primary", use: "the setting primaries of copy.test."},
	} {
		t.Run("in use by a "+tt.key, func(t *testing.T) {
			RunLines(t, c, "key add "+tt.key+" --secret "+UpdateSecret, tt.command)

			out, err := c.Run("connect", "lego", "zone.test", "--credential", tt.key, "-c", c.Config)

			require.Error(t, err)
			WantTexts(t, out, tt.use, "--credential", "eider disconnect "+tt.key)
			assert.Contains(t, Run(t, c, "key", "export", tt.key), UpdateSecret)
		})
	}
}

func TestSecondExternalDNSNeedsItsOwnKey(t *testing.T) {
	t.Parallel()
	c := startWithExternalDNS(t)
	const command = "eider connect external-dns zone.test. --server dns.svc --credential " + externalDNSKey

	out, err := c.Run("connect", "external-dns", "zone.test", "--server", "dns.svc", "-c", c.Config)
	require.Error(t, err)
	assert.NotContains(t, out, UpdateSecret)
	WantTexts(t, out, "owns 1 record", command+" ", command+"-2 ")

	assert.Contains(t, Connect(t, c, "external-dns", "zone.test", "--credential", externalDNSKey), UpdateSecret, "the same instance")
	assert.NotContains(t, Connect(t, c, "external-dns", "zone.test", "--credential", externalDNSKey+"-2"), UpdateSecret, "another one")
	MustFail(t, c, externalDNSKey+"-3", "connect", "external-dns", "zone.test")
}

func TestHealthNamesAProtectedNameOfExternalDNS(t *testing.T) {
	t.Parallel()
	c := startWithExternalDNS(t)

	WantTexts(t, Run(t, c, "cluster", "status"), "cannot change wpad.zone.test. A", "--name wpad.zone.test.")
}

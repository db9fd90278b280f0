package api_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Comments that are set through one interface appear in all others. A change without comments keeps
// them.
func TestCommentsOnRecords(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	pdns := APIClient{T: t, Node: c.Nodes[1], Token: token}
	const zone = "/api/v1/servers/localhost/zones/zone.test."
	a := &NativeAPI{Cluster: c, Token: token}

	// The PowerDNS API shows a comment from the native API.
	a.Request(t, 200, "POST", "changes?wait=all",
		`{"ops":[{"do":"add","name":"www.zone.test.","type":"A","ttl":60,"records":["192.0.2.1"]},`+
			`{"do":"comment","name":"www.zone.test.","type":"A","comments":["rack 7"]}]}`,
		nil)

	status, text, _ := pdns.Do("GET", zone+"?rrset_name=www.zone.test.", "")
	assert.Equal(t, 200, status, text)
	assert.Contains(t, text, `"comments":[{"content":"rack 7","account":"token robot","modified_at":`)

	status, text, _ = pdns.Do("PATCH", zone,
		`{"rrsets":[{"name":"www.zone.test.","type":"A","changetype":"REPLACE","comments":[`+
			`{"content":"rack 7","account":"ann","modified_at":5},{"content":"ask Bob\nfirst"}]}]}`)
	require.Equal(t, 204, status, text)

	t.Run("changes of records keep the comments", func(t *testing.T) {
		Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.2", "-n", "0")
		WantLine(t, c.Nodes[0], "ADD: www.zone.test. A 192.0.2.3", "OK")

		show := Run(t, c, "record", "show", "www.zone.test", "A", "-n", "0")
		const want = "; rack 7\n; ask Bob\n; first\nwww.zone.test.\t60\tIN\tA\t192.0.2.2\n"
		assert.True(t, strings.HasPrefix(show, want), "record show: %s, want %s", show, want)

		dump := Run(t, c, "zone", "dump", "zone.test", "-n", "0")
		assert.Contains(t, dump, "; ask Bob\n; first\nwww.zone.test.", "zone dump")
	})

	t.Run("searches return comments", func(t *testing.T) {
		var found struct {
			RRsets []struct {
				Name     string
				Comments []struct{ Text, By string }
			}
		}

		for _, path := range []string{"rrsets?q=ask+bob", "zones/zone.test/rrsets?q=rack", "rrsets?name=WWW.zone.test.&type=A"} {
			a.Request(t, 200, "GET", path, "", &found)
			require.Len(t, found.RRsets, 1, path)
			require.Len(t, found.RRsets[0].Comments, 2, path)
			assert.Equal(t, "ann", found.RRsets[0].Comments[0].By, path)
		}
	})

	Run(t, c, "record", "comment", "www.zone.test", "A", "rack 8", "rack 7", "-n", "0")
	_, text, _ = pdns.Do("GET", zone+"?rrset_name=www.zone.test.", "")
	assert.Contains(t, text, `{"content":"rack 7","account":"ann","modified_at":5}`, "an unchanged comment must keep its time and account")
	assert.Contains(t, text, "rack 8")
	assert.NotContains(t, text, "Bob")

	t.Run("a command without text removes the comments", func(t *testing.T) {
		Run(t, c, "record", "comment", "www.zone.test", "A", "-n", "0")
		show := Run(t, c, "record", "show", "www.zone.test", "A", "-n", "0")
		assert.NotContains(t, show, ";", "the comments were not removed")
	})

	t.Run("invalid comments are refused", func(t *testing.T) {
		a.Request(t, 422, "POST", "changes", `{"ops":[{"do":"comment","name":"nobody.zone.test.","type":"A","comments":["x"]}]}`, nil)
		a.Request(t, 422, "POST", "changes", `{"ops":[{"do":"comment","name":"www.zone.test.","type":"A","records":["192.0.2.1"]}]}`, nil)
	})
}

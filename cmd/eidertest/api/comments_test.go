package api_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// Comments that are set through one interface appear in all others. A change without comments keeps
// them.
func TestCommentsOnRecords(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	pdns := APIClient{T: t, Node: c.Nodes[1], Token: token}
	const zone = "/api/v1/servers/localhost/zones/zone.test."
	o := &nativeAPI{c: c, token: token}
	o.request(t, 200, "POST", "changes?wait=all",
		`{"ops":[{"do":"add","name":"www.zone.test.","type":"A","ttl":60,"records":["192.0.2.1"]},`+
			`{"do":"comment","name":"www.zone.test.","type":"A","comments":["rack 7"]}]}`,
		nil)
	status, text, _ := pdns.Do("GET", zone+"?rrset_name=www.zone.test.", "")
	if status != 200 || !strings.Contains(text, `"comments":[{"content":"rack 7","account":"token robot","modified_at":`) {
		t.Errorf("the PowerDNS API returned %d %s", status, text)
	}
	status, text, _ = pdns.Do("PATCH", zone,
		`{"rrsets":[{"name":"www.zone.test.","type":"A","changetype":"REPLACE","comments":[`+
			`{"content":"rack 7","account":"ann","modified_at":5},{"content":"ask Bob\nfirst"}]}]}`)
	if status != 204 {
		t.Fatalf("PATCH: %d %s", status, text)
	}
	Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.2", "-n", "0")
	WantLine(t, c.Nodes[0], "ADD: www.zone.test. A 192.0.2.3", "OK")

	show := Run(t, c, "record", "show", "www.zone.test", "A", "-n", "0")
	if want := "; rack 7\n; ask Bob\n; first\nwww.zone.test.\t60\tIN\tA\t192.0.2.2\n"; !strings.HasPrefix(show, want) {
		t.Errorf("record show: %s, want %s", show, want)
	}
	if dump := Run(t, c, "zone", "dump", "zone.test", "-n", "0"); !strings.Contains(dump, "; ask Bob\n; first\nwww.zone.test.") {
		t.Errorf("zone dump: %s", dump)
	}
	var found struct {
		RRsets []struct {
			Name     string
			Comments []struct{ Text, By string }
		}
	}
	for _, path := range []string{"rrsets?q=ask+bob", "zones/zone.test/rrsets?q=rack", "rrsets?name=WWW.zone.test.&type=A"} {
		o.request(t, 200, "GET", path, "", &found)
		if len(found.RRsets) != 1 || len(found.RRsets[0].Comments) != 2 || found.RRsets[0].Comments[0].By != "ann" {
			t.Errorf("%s: found %+v, want one RRset with two comments, the first by ann", path, found)
		}
	}

	Run(t, c, "record", "comment", "www.zone.test", "A", "rack 8", "rack 7", "-n", "0")
	_, text, _ = pdns.Do("GET", zone+"?rrset_name=www.zone.test.", "")
	if !strings.Contains(text, `{"content":"rack 7","account":"ann","modified_at":5}`) ||
		!strings.Contains(text, "rack 8") || strings.Contains(text, "Bob") {
		t.Errorf("an unchanged comment must keep its time and account: %s", text)
	}
	Run(t, c, "record", "comment", "www.zone.test", "A", "-n", "0")
	show = Run(t, c, "record", "show", "www.zone.test", "A", "-n", "0")
	if strings.Contains(show, ";") {
		t.Errorf("the comments were not removed: %s", show)
	}
	o.request(t, 422, "POST", "changes", `{"ops":[{"do":"comment","name":"nobody.zone.test.","type":"A","comments":["x"]}]}`, nil)
	o.request(t, 422, "POST", "changes", `{"ops":[{"do":"comment","name":"www.zone.test.","type":"A","records":["192.0.2.1"]}]}`, nil)
}

package zonefile

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestMailWarnings(t *testing.T) {
	const dkim = "s._domainkey"
	for _, tt := range []struct{ rule, name, text, want string }{
		{"other texts are ignored", "www", "hello", ""},
		{"valid SPF", "www", "v=spf1 mx ip4:192.0.2.0/24 ip6:2001:db8::1 include:a.test -all", ""},
		{"SPF may redirect", "www", "v=spf1 redirect=a.test", ""},
		{"the SPF version is a word", "www", "v=spf1mx -all", "a space"},
		{"SPF addresses have their family", "www", "v=spf1 ip4:2001:db8::1 -all", "invalid term"},
		{"include has a colon", "www", "v=spf1 include=a.test -all", "invalid term"},
		{"SPF ends with all", "www", "v=spf1 mx", "end the record"},
		{"nothing follows all", "www", "v=spf1 -all mx", "ignore"},
		{"SPF restricts senders", "www", "v=spf1 +all", "anyone"},
		{"SPF has ten lookups", "www", "v=spf1" + strings.Repeat(" mx", 11) + " -all", "11 DNS lookups"},
		{"valid DMARC", "_dmarc", "v=DMARC1; p=reject; pct=50; rua=mailto:a@a.test, mailto:b@a.test", ""},
		{"DMARC has a policy", "_dmarc", "v=DMARC1", "add p="},
		{"DMARC has a percentage", "_dmarc", "v=DMARC1; p=none; pct=101", "pct"},
		{"DMARC reports go to URIs", "_dmarc", "v=DMARC1; p=none; rua=a@a.test", "mailto"},
		{"DMARC has its name", "www", "v=DMARC1; p=none", "_dmarc"},
		{"reports for others need no policy", "b.test._report._dmarc", "v=DMARC1", ""},
		{"valid DKIM", dkim, "v=DKIM1; p=MAYCAQECAQE=", ""},
		{"a DKIM key is complete", dkim, "v=DKIM1; p=MAYCAQEC", "incomplete"},
		{"a DKIM key is base64", dkim, "v=DKIM1; p=a!b", "base64"},
		{"a DKIM key is public", dkim, "v=DKIM1; p=MAkCAQACAQECAQE=", "private key"},
		{"DKIM has its name", "www", "v=DKIM1; p=", "_domainkey"},
	} {
		data := append([]byte{byte(len(tt.text))}, tt.text...)
		got := MailWarning(record.MustName(tt.name+".a.test."), record.TypeTXT, data)
		if !strings.Contains(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
	}
}

package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestMailWarnings(t *testing.T) {
	const dkim = "s._domainkey"
	tests := []struct{ rule, owner, text, want string }{
		{rule: "other texts are ignored", owner: "www", text: "hello", want: ""},
		{rule: "valid SPF", owner: "www", text: "v=spf1 mx ip4:192.0.2.0/24 ip6:2001:db8::1 include:a.test -all", want: ""},
		{rule: "SPF may redirect", owner: "www", text: "v=spf1 redirect=a.test", want: ""},
		{rule: "the SPF version is a word", owner: "www", text: "v=spf1mx -all", want: "a space"},
		{rule: "SPF addresses have their family", owner: "www", text: "v=spf1 ip4:2001:db8::1 -all", want: "invalid term"},
		{rule: "include has a colon", owner: "www", text: "v=spf1 include=a.test -all", want: "invalid term"},
		{rule: "SPF ends with all", owner: "www", text: "v=spf1 mx", want: "end the record"},
		{rule: "nothing follows all", owner: "www", text: "v=spf1 -all mx", want: "ignore"},
		{rule: "SPF restricts senders", owner: "www", text: "v=spf1 +all", want: "anyone"},
		{rule: "SPF has ten lookups", owner: "www", text: "v=spf1" + strings.Repeat(" mx", 11) + " -all", want: "11 DNS lookups"},
		{rule: "valid DMARC", owner: "_dmarc", text: "v=DMARC1; p=reject; pct=50; rua=mailto:a@a.test, mailto:b@a.test", want: ""},
		{rule: "DMARC has a policy", owner: "_dmarc", text: "v=DMARC1", want: "add p="},
		{rule: "DMARC has a percentage", owner: "_dmarc", text: "v=DMARC1; p=none; pct=101", want: "pct"},
		{rule: "DMARC reports go to URIs", owner: "_dmarc", text: "v=DMARC1; p=none; rua=a@a.test", want: "mailto"},
		{rule: "DMARC has its name", owner: "www", text: "v=DMARC1; p=none", want: "_dmarc"},
		{rule: "reports for others need no policy", owner: "b.test._report._dmarc", text: "v=DMARC1", want: ""},
		{rule: "valid DKIM", owner: dkim, text: "v=DKIM1; p=MAYCAQECAQE=", want: ""},
		{rule: "a DKIM key is complete", owner: dkim, text: "v=DKIM1; p=MAYCAQEC", want: "incomplete"},
		{rule: "a DKIM key is base64", owner: dkim, text: "v=DKIM1; p=a!b", want: "base64"},
		{rule: "a DKIM key is public", owner: dkim, text: "v=DKIM1; p=MAkCAQACAQECAQE=", want: "private key"},
		{rule: "DKIM has its name", owner: "www", text: "v=DKIM1; p=", want: "_domainkey"},
		{rule: "valid MTA-STS", owner: "_mta-sts", text: "v=STSv1; id=20270105T1;", want: ""},
		{rule: "MTA-STS is case-sensitive", owner: "_mta-sts", text: "v=stsv1; id=1", want: "v=STSv1"},
		{rule: "MTA-STS has its name", owner: "mta-sts", text: "v=STSv1; id=1", want: "_mta-sts"},
		{rule: "MTA-STS has an id", owner: "_mta-sts", text: "v=STSv1; id=2027-01-05", want: "id="},
		{rule: "valid TLSRPT", owner: "_smtp._tls", text: "v=TLSRPTv1; rua=mailto:a@a.test", want: ""},
		{rule: "TLSRPT has its name", owner: "_smtp._tcp", text: "v=TLSRPTv1; rua=mailto:a@a.test", want: "_smtp._tls"},
		{rule: "TLSRPT reports go to URIs", owner: "_smtp._tls", text: "v=TLSRPTv1; rua=a@a.test", want: "mailto"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			data := append([]byte{byte(len(tt.text))}, tt.text...)

			got := MailWarning(record.MustName(tt.owner+".a.test."), record.TypeTXT, data)

			if tt.want == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, tt.want)
			}
		})
	}
}

func textData(text string) []byte { return append([]byte{byte(len(text))}, text...) }

func TestDMARCIsExplainedAsReceiversApplyIt(t *testing.T) {
	for tags, want := range map[string]string{
		"p=reject":               "DMARC: mail that fails is rejected",
		"p=reject; t=n; pct=100": "DMARC: mail that fails is rejected",
		"p=reject; t=y":          "t=y only tests the policy, so mail that fails is treated as spam",
		"p=quarantine; t=Y":      "t=y only tests the policy, so mail that fails is delivered as usual",
		"p=quarantine; pct=0":    "pct=0 only tests the policy, so mail that fails is delivered as usual",
		"p=reject; pct=25":       "25% of the mail that fails is rejected, and the rest may be treated as spam",
		"p=none; t=y":            "DMARC: mail that fails is delivered as usual",
	} {
		got := MailMeaning(record.MustName("_dmarc.a.test."), record.TypeTXT, textData("v=DMARC1; "+tags))

		assert.Contains(t, got, want, tags)
	}
}

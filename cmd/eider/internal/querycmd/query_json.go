package querycmd

import (
	"strings"
	"time"

	"github.com/miekg/dns"
)

// queryResponse is the output of `eider query --json`.
type queryResponse struct {
	Server     string           `json:"server"`
	Transport  string           `json:"transport"`
	Seconds    float64          `json:"seconds"`
	Rcode      string           `json:"rcode"`
	Flags      []string         `json:"flags"`
	Answer     []responseRecord `json:"answer"`
	Authority  []responseRecord `json:"authority"`
	Additional []responseRecord `json:"additional"` // without OPT
}

// responseRecord has the field names of `eider record list --json`.
type responseRecord struct {
	Owner string `json:"owner"`
	TTL   uint32 `json:"ttl"`
	Class string `json:"class"`
	Type  string `json:"type"`
	RData string `json:"rdata"`
}

func describeResponse(r *dns.Msg, server, transport string, took time.Duration) queryResponse {
	out := queryResponse{
		Server: server, Transport: transport, Seconds: took.Seconds(), Rcode: dns.RcodeToString[r.Rcode],
		Answer: describeRecords(r.Answer), Authority: describeRecords(r.Ns), Additional: describeRecords(r.Extra),
	}
	names := [...]string{"qr", "aa", "tc", "rd", "ra", "ad", "cd"}
	for i, isSet := range [...]bool{
		r.Response, r.Authoritative, r.Truncated, r.RecursionDesired, r.RecursionAvailable, r.AuthenticatedData, r.CheckingDisabled,
	} {
		if isSet {
			out.Flags = append(out.Flags, names[i])
		}
	}
	return out
}

func describeRecords(section []dns.RR) (records []responseRecord) {
	const fieldsBeforeData = 4 // owner, TTL, class and type
	for _, rr := range section {
		h := rr.Header()
		if h.Rrtype == dns.TypeOPT {
			continue
		}
		fields := strings.SplitN(rr.String(), "\t", fieldsBeforeData+1)
		records = append(records,
			responseRecord{h.Name, h.Ttl, dns.Class(h.Class).String(), dns.Type(h.Rrtype).String(), fields[len(fields)-1]})
	}
	return records
}

package main

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// dnsConn sends one query at a time to a server.
type dnsConn struct{ *dns.Conn }

func dialDNS(network string, port int) (dnsConn, error) {
	client := dns.Client{Net: network, DialTimeout: time.Second}
	if network == overTLS {
		client.Net = "tcp-tls"
		client.TLSConfig = &tls.Config{InsecureSkipVerify: true} //nolint:gosec // the certificate is a throwaway
	}

	conn, err := client.Dial(fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return dnsConn{}, err
	}
	conn.UDPSize = 4096
	return dnsConn{conn}, nil
}

func (q *query) message(do bool) *dns.Msg {
	m := new(dns.Msg)
	m.SetQuestion(q.name, q.qtype)
	m.RecursionDesired = false
	if do {
		m.SetEdns0(1232, true)
	}
	return m
}

func (c dnsConn) exchange(q *query, do bool, timeout time.Duration) (*dns.Msg, error) {
	m := q.message(do)
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := c.WriteMsg(m); err != nil {
		return nil, err
	}
	for {
		r, err := c.ReadMsg()
		if err != nil {
			return nil, err
		}
		if r.Id == m.Id {
			return r, nil
		}
	}
}

// checkResponse compares a response with the expected one.
func (q *query) checkResponse(m *dns.Msg, do bool) error {
	wrong := func(what string, got, want any) error {
		return fmt.Errorf("%s %s: %s is %v, not %v", q.name, dns.TypeToString[q.qtype], what, got, want)
	}

	if m.Rcode != q.rcode {
		return wrong("rcode", dns.RcodeToString[m.Rcode], dns.RcodeToString[q.rcode])
	}
	if !m.Response || m.Truncated {
		return wrong("QR, TC", []bool{m.Response, m.Truncated}, []bool{true, false})
	}
	if aa := q.referral == nil; m.Authoritative != aa {
		return wrong("AA", m.Authoritative, aa)
	}

	if got := recordTexts(m.Answer, 0); !slices.Equal(got, q.answer) {
		return wrong("the answer", got, q.answer)
	}
	switch {
	case q.referral != nil:
		if got := recordTexts(m.Ns, dns.TypeNS); !slices.Equal(got, q.referral) {
			return wrong("the referral", got, q.referral)
		}
	case q.negative != "":
		isExpectedSOA := func(rr dns.RR) bool {
			return rr.Header().Rrtype == dns.TypeSOA && strings.EqualFold(rr.Header().Name, q.negative)
		}
		if !slices.ContainsFunc(m.Ns, isExpectedSOA) {
			return wrong("the authority section", m.Ns, "the SOA of "+q.negative)
		}
	}

	if !do {
		return nil
	}
	return q.checkDNSSECRecords(m)
}

// checkDNSSECRecords checks that a response has signatures, and NSEC, NSEC3 or DS records if it has
// no answer. It does not validate them.
func (q *query) checkDNSSECRecords(m *dns.Msg) error {
	section := m.Answer
	if q.answer == nil {
		section = m.Ns
	}

	for _, rr := range section {
		t := rr.Header().Rrtype
		if t == dns.TypeRRSIG || t == dns.TypeNS {
			continue
		}

		isSigned := slices.ContainsFunc(section, func(other dns.RR) bool {
			sig, ok := other.(*dns.RRSIG)
			return ok && sig.TypeCovered == t && strings.EqualFold(sig.Hdr.Name, rr.Header().Name)
		})
		if !isSigned {
			return fmt.Errorf("%s %s: no signature over %v", q.name, dns.TypeToString[q.qtype], rr)
		}
	}

	hasDenialOrDS := slices.ContainsFunc(m.Ns, func(rr dns.RR) bool {
		t := rr.Header().Rrtype
		return t == dns.TypeNSEC || t == dns.TypeNSEC3 || t == dns.TypeDS
	})
	if q.answer == nil && !hasDenialOrDS {
		return fmt.Errorf("%s %s: no NSEC, NSEC3 or DS", q.name, dns.TypeToString[q.qtype])
	}
	return nil
}

// recordTexts returns the records of type t as sorted "owner TYPE rdata" strings. Type 0 selects
// all except RRSIGs.
func recordTexts(section []dns.RR, t uint16) []string {
	var out []string
	for _, rr := range section {
		h := rr.Header()
		if h.Rrtype == t || (t == 0 && h.Rrtype != dns.TypeRRSIG) {
			out = append(out,
				strings.ToLower(fmt.Sprintf("%s ", h.Name))+dns.TypeToString[h.Rrtype]+" "+strings.TrimPrefix(rr.String(), h.String()))
		}
	}
	slices.Sort(out)
	return out
}

// sampleSize is the number of responses that are checked per server and workload.
const sampleSize = 300

// checkSample returns an error if a response of the server is wrong.
func (in *instance) checkSample(w *workload, list []query) error {
	if in.name == "echo" || w.transport == overHTTPS { // dnsperf checks the HTTP status of each response
		return nil
	}

	network, _, _ := strings.Cut(w.transport, "-")
	c, err := dialDNS(network, in.portFor(w.transport))
	if err != nil {
		return err
	}
	defer c.Close()

	count := min(sampleSize, len(list))
	for i := range count {
		q := &list[i*(len(list)/count)]
		m, err := c.exchange(q, w.do, eidertest.Patience)
		if err != nil {
			return err
		}
		if err := q.checkResponse(m, w.do); err != nil {
			return err
		}
	}
	return nil
}

package main

import (
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"
	"github.com/urfave/cli/v2"
)

// queryCommand sends a DNS query, for hosts without dig.
func queryCommand() *cli.Command {
	return localCommand("query", "send a DNS query, like dig", "[@HOST[:PORT]] NAME [TYPE]",
		`The default server is 127.0.0.1:10053. Status 1: no response.

Examples:
   eider query www.example.org
   eider query @127.0.0.1:10063 example.org MX
   eider query --tcp --dnssec @[::1]:10053 example.org SOA
   eider query --class CH id.server TXT`,
		[]cli.Flag{
			&cli.BoolFlag{Name: "tcp", Usage: "query over TCP; truncated UDP responses are always retried over TCP"},
			&cli.BoolFlag{Name: "dnssec", Usage: "set the DO bit"},
			&cli.BoolFlag{Name: "short", Usage: "print only the RDATA of answers"},
			&cli.StringFlag{Name: "class", Value: "IN", Usage: "query `CLASS`: IN or CH"},
			&cli.DurationFlag{Name: "timeout", Value: 2 * time.Second, Usage: "time limit `DURATION`"},
		},
		query)
}

func query(c *cli.Context) error {
	server, m, err := parseQuery(c.Args().Slice(), c.String("class"))
	if err != nil {
		return err
	}
	if c.Bool("dnssec") {
		m.SetEdns0(1232, true)
	}
	conn := dns.Client{Net: "udp", Timeout: c.Duration("timeout")}
	if c.Bool("tcp") {
		conn.Net = "tcp"
	}
	r, took, err := conn.Exchange(m, server)
	if err == nil && r.Truncated && conn.Net == "udp" {
		conn.Net = "tcp"
		r, took, err = conn.Exchange(m, server)
	}
	if err != nil {
		return prefixError("query", fmt.Errorf("no response from %s: %w", server, err))
	}
	if c.Bool("short") {
		for _, rr := range r.Answer {
			fmt.Fprintln(c.App.Writer, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
		return nil
	}
	fmt.Fprintf(c.App.Writer, "%v\n;; %s, %s, %v, %d bytes\n", r, server, conn.Net, took.Round(time.Microsecond), r.Len())
	return nil
}

// serverAddress returns HOST or HOST:PORT with a port.
func serverAddress(s string) string {
	if _, _, err := net.SplitHostPort(s); err != nil {
		return net.JoinHostPort(strings.Trim(s, "[]"), "53")
	}
	return s
}

// parseQuery parses arguments in the order of dig: @server, name, type.
func parseQuery(args []string, class string) (server string, m *dns.Msg, err error) {
	server = "127.0.0.1:10053"
	rest := args[:0:0]
	for _, a := range args {
		if s, ok := strings.CutPrefix(a, "@"); ok {
			server = serverAddress(s)
			continue
		}
		rest = append(rest, a)
	}
	if len(rest) == 0 || len(rest) > 2 {
		return "", nil, newUsageError("query",
			fmt.Errorf("expected a name and a type; for example: eider query @127.0.0.1:10053 www.example.org A"))
	}
	qtype := dns.TypeA
	if len(rest) == 2 {
		if t, ok := dns.StringToType[strings.ToUpper(rest[1])]; ok {
			qtype = t
		} else if _, err := fmt.Sscanf(strings.ToUpper(rest[1]), "TYPE%d", &qtype); err != nil {
			return "", nil, newUsageError("query", fmt.Errorf("unknown record type %q; for example A, MX or TYPE65534", rest[1]))
		}
	}
	if _, ok := dns.IsDomainName(rest[0]); !ok {
		return "", nil, newUsageError("query", fmt.Errorf("invalid domain name %q", rest[0]))
	}
	m = new(dns.Msg)
	m.SetQuestion(dns.Fqdn(rest[0]), qtype)
	m.RecursionDesired = false
	qclass, ok := dns.StringToClass[strings.ToUpper(class)]
	if !ok {
		return "", nil, newUsageError("query", fmt.Errorf("unknown class %q; for example IN or CH", class))
	}
	m.Question[0].Qclass = qclass
	return server, m, nil
}

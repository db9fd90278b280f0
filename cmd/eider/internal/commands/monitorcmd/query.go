// Package monitorcmd implements the commands that observe a cluster and check its data: query, tail,
// alert, check and verify.
package monitorcmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// Query sends a DNS query, for hosts without dig.
func Query() *cli.Command {
	return command.Local(command.Reads, "query", "send a DNS query, like dig", "[@HOST[:PORT]] NAME [TYPE]",
		`The default server is 127.0.0.1:10053. If nothing listens there, it is the node of the working directory
or the installed one, which only root and the node's user can find. Status 1: no response.

Examples:
   eider query www.example.org
   eider query @127.0.0.1:10063 example.org MX
   eider query --tcp --dnssec @[::1]:10053 example.org SOA
   eider query -x 192.0.2.1
   eider query --class CH id.server TXT`,
		[]cli.Flag{
			&cli.BoolFlag{Name: "tcp", Usage: "query over TCP; truncated UDP responses are always retried over TCP"},
			&cli.BoolFlag{Name: "dnssec", Usage: "set the DO bit"},
			&cli.BoolFlag{Name: "short", Usage: "print only the RDATA of answers"},
			&cli.StringFlag{Name: "class", Value: "IN", Usage: "query `CLASS`: IN or CH"},
			option.StringFlag("reverse", "query the PTR record of `ADDRESS`, in place of NAME and TYPE", "x"),
			option.JSONFlag(),
			&cli.DurationFlag{Name: "timeout", Value: 2 * time.Second, Usage: "time limit `DURATION`"},
		},
		query)
}

func query(c *cli.Context) error {
	args, err := queryArgs(c)
	if err != nil {
		return err
	}
	named, m, err := parseQuery(args, c.String("class"))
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

	server := cmp.Or(named, "127.0.0.1:10053") // a node without a configuration
	r, took, err := conn.Exchange(m, server)
	if named == "" && errors.Is(err, syscall.ECONNREFUSED) {
		local, findErr := dial.LocalQueryAddress(c)
		if findErr != nil {
			return fmt.Errorf("add @HOST[:PORT], since the address of the local node is unknown: %w", findErr)
		}
		server = cmp.Or(local, server)
		r, took, err = conn.Exchange(m, server)
	}

	if err == nil && r.Truncated && conn.Net == "udp" {
		conn.Net = "tcp"
		r, took, err = conn.Exchange(m, server)
	}
	if err != nil {
		return fmt.Errorf("no response from %s: %s; to select a server, add @HOST[:PORT]", server, dial.DescribeDialError(err))
	}

	if !c.Bool("short") {
		return output.Outcome(c, describeResponse(r, server, conn.Net, took),
			"%v\n;; %s, %s, %v, %d bytes", r, server, conn.Net, took.Round(time.Microsecond), r.Len())
	}

	var data []string
	for _, rr := range describeRecords(r.Answer) {
		data = append(data, rr.RData)
	}
	if c.Bool("json") {
		return output.JSON(c, data)
	}
	return output.Each(c, data, func(rdata *string) string { return *rdata })
}

// queryArgs returns the arguments of the command, with the name and the type that -x stands for.
func queryArgs(c *cli.Context) ([]string, error) {
	args := c.Args().Slice()
	for _, arg := range args {
		switch {
		case strings.HasPrefix(arg, "+") && cmdline.HasFlag(c.Command.Flags, arg[1:]):
			return nil, cmdline.Errorf(c, "unknown option %s; did you mean --%s?", arg, arg[1:])
		case arg == "@": // probably an unset shell variable
			return nil, cmdline.Errorf(c, "the server after @ is missing")
		case c.IsSet("reverse") && !strings.HasPrefix(arg, "@"):
			return nil, cmdline.Errorf(c, "unexpected argument %q; -x determines the name and the type", arg)
		}
	}
	if !c.IsSet("reverse") {
		return args, nil
	}
	name, err := dns.ReverseAddr(c.String("reverse"))
	if err != nil {
		return nil, cmdline.Errorf(c, "-x: invalid address %q; for example 192.0.2.1 or 2001:db8::1", c.String("reverse"))
	}
	return append(args, name, "PTR"), nil
}

// parseQuery parses arguments in the order of dig: @server, name, type. The server may be "".
func parseQuery(args []string, class string) (server string, m *dns.Msg, err error) {
	rest := args[:0:0]
	for _, a := range args {
		if s, ok := strings.CutPrefix(a, "@"); ok {
			server = cmdline.ServerAddress(s)
			continue
		}
		rest = append(rest, a)
	}
	if len(rest) == 0 || len(rest) > 2 {
		return "", nil, cmdline.NewError("query",
			fmt.Errorf("expected a name and a type; for example: eider query @127.0.0.1:10053 www.example.org A"))
	}

	qtype := dns.TypeA
	if len(rest) == 2 {
		if t, ok := dns.StringToType[strings.ToUpper(rest[1])]; ok {
			qtype = t
		} else if _, err := fmt.Sscanf(strings.ToUpper(rest[1]), "TYPE%d", &qtype); err != nil {
			return "", nil, cmdline.NewError("query", fmt.Errorf("unknown record type %q; for example A, MX or TYPE65534", rest[1]))
		}
	}

	if _, ok := dns.IsDomainName(rest[0]); !ok {
		return "", nil, cmdline.NewError("query", fmt.Errorf("invalid domain name %q", rest[0]))
	}
	m = new(dns.Msg)
	m.SetQuestion(dns.Fqdn(rest[0]), qtype)
	m.RecursionDesired = false
	qclass, ok := dns.StringToClass[strings.ToUpper(class)]
	if !ok {
		return "", nil, cmdline.NewError("query", fmt.Errorf("unknown class %q; for example IN or CH", class))
	}
	m.Question[0].Qclass = qclass
	return server, m, nil
}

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
	Name  string `json:"owner"`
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

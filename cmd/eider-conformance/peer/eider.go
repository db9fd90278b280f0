package peer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Eider is a single-node cluster.
type Eider struct {
	*Server
	Said string // output of `zone load`, which names the rejected zone files

	node  *eidertest.Node
	token string // HTTP API token
}

// StartEider starts one node of the binary bin and loads the zones with `eider zone load`.
func StartEider(bin, dir string, zones []Zone) (*Eider, error) {
	c, err := eidertest.New(bin, dir, 1, map[string]any{
		"secret_file": "secret.key", "timeouts": map[string]any{"propose": "60s"}, // for a busy host
	})
	if err != nil {
		return nil, err
	}

	if out, err := c.Run("key", "init-secret", "-c", c.Config); err != nil {
		return nil, fmt.Errorf("eider key init-secret: %w\n%s", err, out)
	}
	if err := c.StartAll("-s"); err != nil {
		return nil, err
	}

	n := c.Nodes[0]
	e := &Eider{node: n, Server: &Server{Name: "eider", Addr: n.Query, Log: n.Log, stop: func() {
		if _, err := n.Stop(); err != nil {
			c.StopAll()
		}
	}}}

	for _, args := range [][]string{
		{"cluster", "wait", "--all", "--timeout", "30s"},
		{"acl", "add", "--zone", "*", "--prefix", "127.0.0.1", "--allow", "transfer,update"},
		{"token", "add", "conformance"},
	} {
		out, err := c.Run(append(args, "-c", c.Config)...)
		if err != nil {
			e.Stop()
			return nil, fmt.Errorf("eider %s: %w\n%s\n%s", strings.Join(args, " "), err, out, n.Log())
		}
		e.token, _, _ = strings.Cut(out, "\n")
	}

	args := []string{"zone", "load", "-c", c.Config, "-n", "0", "--quiet"}
	for _, z := range zones {
		args = append(args, z.Apex+"="+z.File)
	}
	e.Said, _ = c.Run(args...) // SOA queries reveal rejected zones
	return e, nil
}

// Sign sets the zone's DNSSEC policy, like `eider zone set ZONE dnssec=POLICY`. The request is
// idempotent and is retried if it times out on a busy host.
func (e *Eider) Sign(apex, policy string) error {
	for end := time.Now().Add(eidertest.Patience); ; {
		status, err := e.sign(apex, policy)
		if (status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout) || time.Now().After(end) {
			return err
		}
	}
}

func (e *Eider) sign(apex, policy string) (status int, err error) {
	body, err := json.Marshal(map[string]string{"dnssec": policy})
	if err != nil {
		return 0, err
	}
	req, err := http.NewRequest(http.MethodPatch,
		"http://"+e.node.HTTP+"/eider/v1/zones/"+url.PathEscape(apex)+"/settings", bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("X-API-Key", e.token)
	client := http.Client{Timeout: eidertest.Patience}
	r, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	if err == nil && r.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s", r.Status, bytes.TrimSpace(answer))
	}
	return r.StatusCode, err
}

// Lines sends lines to the admin socket and fails unless all succeed.
func (e *Eider) Lines(lines ...string) error {
	answers, err := e.node.Lines(lines...)
	if err != nil {
		return err
	}
	for i, a := range answers {
		if !strings.HasPrefix(a, "OK") && !strings.HasPrefix(a, "QUEUED") {
			return fmt.Errorf("%s\n%s", lines[i], a)
		}
	}
	return nil
}

// Update sends a DNS UPDATE that removes and then adds records.
func (e *Eider) Update(apex string, remove, add []dns.RR) error {
	m := new(dns.Msg)
	m.SetUpdate(apex)
	for _, rr := range remove {
		m.Remove([]dns.RR{dns.Copy(rr)}) // Remove modifies its argument
	}
	if len(add) > 0 {
		m.Insert(add)
	}
	var r *dns.Msg
	var err error
	for end := time.Now().Add(eidertest.Patience); ; { // the update is idempotent
		r, _, err = (&dns.Client{Net: "tcp", Timeout: 10 * time.Second}).Exchange(m, e.Addr)
		if err == nil || time.Now().After(end) {
			break
		}
	}
	if err == nil && r.Rcode != dns.RcodeSuccess {
		err = fmt.Errorf("%s for\n%v", dns.RcodeToString[r.Rcode], m)
	}
	return err
}

// Serial returns the serial that the node serves for a zone.
func (e *Eider) Serial(apex string) (uint32, error) {
	r, err := e.node.Ask("udp", apex, dns.TypeSOA)
	if err != nil {
		return 0, err
	}
	if len(r.Answer) > 0 {
		if soa, ok := r.Answer[0].(*dns.SOA); ok {
			return soa.Serial, nil
		}
	}
	return 0, fmt.Errorf("eider has no SOA of %s: %v", apex, r)
}

// Transfer returns the zone's records by AXFR, without the final SOA.
func (e *Eider) Transfer(apex string) ([]dns.RR, error) {
	m := new(dns.Msg)
	m.SetAxfr(apex)
	t := dns.Transfer{ReadTimeout: time.Minute}
	in, err := t.In(m, e.Addr)
	if err != nil {
		return nil, err
	}
	var all []dns.RR
	for part := range in {
		err = errors.Join(err, part.Error)
		all = append(all, part.RR...)
	}
	if err != nil || len(all) < 2 {
		return nil, fmt.Errorf("transfer of %s, %d records: %w", apex, len(all), err)
	}
	return all[:len(all)-1], nil
}

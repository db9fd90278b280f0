package eidertest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// Data returns the RDATA of the answer records of type qtype, in presentation format and response
// order. It returns nil if the query fails.
func (n *Node) Data(name string, qtype uint16) []string {
	r, err := n.Ask("udp", name, qtype)
	if err == nil && r.Truncated {
		r, err = n.Ask("tcp", name, qtype)
	}
	if err != nil {
		return nil
	}
	data := []string{}
	for _, rr := range r.Answer {
		if rr.Header().Rrtype == qtype {
			data = append(data, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
	}
	return data
}

// Lines sends lines over one connection to the admin socket and returns one response for each.
func (n *Node) Lines(lines ...string) ([]string, error) {
	conn, err := net.DialTimeout("unix", n.Socket, 2*time.Second)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	errc := make(chan error, 1)
	go func() {
		_, err := io.WriteString(conn, strings.Join(lines, "\n")+"\n")
		errc <- err
	}()
	conn.SetReadDeadline(time.Now().Add(Patience))
	responses := make([]string, 0, len(lines))
	for s := bufio.NewScanner(conn); len(responses) < len(lines); {
		if !s.Scan() {
			return responses, fmt.Errorf("the admin socket closed after %d of %d responses: %w",
				len(responses), len(lines), errors.Join(s.Err(), io.ErrUnexpectedEOF))
		}
		responses = append(responses, s.Text())
	}
	return responses, <-errc
}

// Line sends one line to the admin socket and returns the response.
func (n *Node) Line(line string) (string, error) {
	a, err := n.Lines(line)
	if err != nil {
		return "", err
	}
	return a[0], nil
}

// Get sends a GET request over the admin socket and decodes the JSON response into v.
func (n *Node) Get(path string, v any) error {
	b, err := n.Fetch(path, 5*time.Second)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// Fetch returns the body of the response to a GET request over the admin socket.
func (n *Node) Fetch(path string, timeout time.Duration) ([]byte, error) {
	client := http.Client{Timeout: timeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", n.Socket)
		},
	}}
	r, err := client.Get("http://eider" + path)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(io.LimitReader(r.Body, 64<<20))
	if err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s: %s", path, r.Status, bytes.TrimSpace(b))
	}
	return b, nil
}

// Figure returns the value of a metric. name includes the labels, as in the output of /metrics.
func (n *Node) Figure(name string) (float64, error) {
	client := http.Client{Timeout: 5 * time.Second}
	r, err := client.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	s := bufio.NewScanner(r.Body)
	for s.Scan() {
		if value, ok := strings.CutPrefix(s.Text(), name+" "); ok {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, fmt.Errorf("/metrics of node %s has no %s: %w", n.ID, name, cmp.Or(s.Err(), io.EOF))
}

// Run runs an eider command in the cluster's directory, with the time limit of package timelimit if
// the binary is wrapped. If Signed is true, it signs any new zones.
func (c *Cluster) Run(args ...string) (string, error) {
	out, err := c.run(args...)
	if err == nil && Signed() && mayEnableSigning(args) {
		err = c.SignZones()
	}
	return out, err
}

func (c *Cluster) run(args ...string) (string, error) {
	registerSourceDeps()
	ctx, cancel := context.WithTimeout(context.Background(), 5*Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, timelimit.Command(c.Bin), args...)
	cmd.Dir = c.Dir
	cmd.Env = append(os.Environ(), c.Env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

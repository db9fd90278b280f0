package office

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// updateSecret is the secret of all TSIG keys.
const updateSecret = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// updater sends signed updates of one zone to the first node that responds.
type updater struct {
	nodes []*eidertest.Node
	key   string
	zone  string
	now   func() time.Time // the time of the nodes
}

func (u *updater) newMessage() *dns.Msg { return new(dns.Msg).SetUpdate(u.zone) }

// send repeats an update until a node has decided it. Any response code but NOERROR and the tolerated ones is an error.
func (u *updater) send(m *dns.Msg, tolerated ...int) (rcode int, err error) {
	const fudge = 300 // seconds
	client := dns.Client{Timeout: eidertest.Patience / 4, TsigSecret: map[string]string{u.key: updateSecret}}
	if m.Len() > dns.MinMsgSize {
		client.Net = "tcp"
	}

	isDecidedBy := func(node *eidertest.Node) bool {
		if !node.Running() {
			return false
		}

		r, _, err := client.Exchange(m.Copy().SetTsig(u.key, dns.HmacSHA256, fudge, u.now().Unix()), node.Query)
		if err != nil && !errors.Is(err, dns.ErrTime) { // the library compares the time of the response with the real one
			return false
		}
		rcode = r.Rcode
		return rcode != dns.RcodeServerFailure
	}
	if err := eidertest.Until("a response to an update", func() bool { return slices.ContainsFunc(u.nodes, isDecidedBy) }); err != nil {
		return rcode, err
	}

	if rcode != dns.RcodeSuccess && !slices.Contains(tolerated, rcode) {
		return rcode, fmt.Errorf("%s for the update:\n%s", dns.RcodeToString[rcode], m)
	}
	return rcode, nil
}

// run runs commands whose arguments contain no spaces. It repeats those that an election has prevented.
func run(c *eidertest.Cluster, commands ...string) error {
	for _, command := range commands {
		var out string
		var err error
		_ = eidertest.Until("a leader", func() bool { // err has the reason
			out, err = c.Run(append(strings.Fields(command), "-c", c.Config)...)
			return err == nil || !strings.Contains(out, "not done")
		})
		if err != nil {
			return fmt.Errorf("eider %s: %w\n%s", command, err, out)
		}
	}
	return nil
}

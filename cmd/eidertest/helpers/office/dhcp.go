// Package office puts the traffic of a small office on a cluster of real nodes, for tests and benchmarks.
//
// DHCP adds the updates of a DHCP server to any cluster. Month runs a cluster of its own through weeks of
// such traffic, in virtual time.
package office

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// ReverseZone has the PTR records of all clients.
const ReverseZone = "1.10.in-addr.arpa."

// clientTTL is the TTL that Kea chooses for a lease of one hour, in seconds.
const clientTTL = 1200

// DHCP sends the messages of kea-dhcp-ddns 2.2, set up as in docs/office.md. Its clients have numbers, from
// which their names and addresses follow. It is safe for concurrent use.
type DHCP struct {
	cluster *eidertest.Cluster
	updater updater

	mu      sync.Mutex
	present map[int]bool // the clients whose records must exist
	changes int
}

// StartDHCP gives the key "dhcp" access to a zone, creates ReverseZone with reverse=auto, and adds the clients
// from 0 to clients-1. The cluster needs a secret. The name of the zone ends with a dot.
func StartDHCP(c *eidertest.Cluster, zone string, clients int) (*DHCP, error) {
	return startDHCP(c, zone, clients, time.Now)
}

func startDHCP(c *eidertest.Cluster, zone string, clients int, now func() time.Time) (*DHCP, error) {
	err := run(c,
		"key add dhcp --secret "+updateSecret,
		"acl add --zone "+zone+" --key dhcp --allow update --own --expires 2h",
		"zone create "+ReverseZone+" --ns ns1."+zone+" reverse=auto",
		"cluster wait --all")
	if err != nil {
		return nil, err
	}

	d := &DHCP{cluster: c, updater: updater{nodes: c.Nodes, key: "dhcp.", zone: zone, now: now}, present: map[int]bool{}}
	for client := range clients {
		if err := d.Renew(client); err != nil {
			return nil, err
		}
	}
	return d, d.Verify()
}

// Name returns the domain name of a client.
func (d *DHCP) Name(client int) string { return fmt.Sprintf("pc%d.%s", client, d.updater.zone) }

func addressOf(client int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 1, byte(1 + client/200), byte(1 + client%200)})
}

// records returns the address of a client, and the DHCID record that identifies it (RFC 4701).
func (d *DHCP) records(client int) (address, dhcid dns.RR) {
	name := d.Name(client)
	digest := sha256.Sum256([]byte(name))
	header := func(t uint16) dns.RR_Header {
		return dns.RR_Header{Name: name, Rrtype: t, Class: dns.ClassINET, Ttl: clientTTL}
	}

	address = &dns.A{Hdr: header(dns.TypeA), A: addressOf(client).AsSlice()}
	dhcid = &dns.DHCID{Hdr: header(dns.TypeDHCID), Digest: base64.StdEncoding.EncodeToString(append([]byte{0, 1, 1}, digest[:]...))}
	return address, dhcid
}

// Changes returns the number of accepted updates.
func (d *DHCP) Changes() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changes
}

// Renew removes the records of a client that is present, and adds them again. These are three changes.
func (d *DHCP) Renew(client int) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.present[client] {
		if err := d.remove(client); err != nil {
			return err
		}
	}
	d.present[client] = true
	return d.add(client)
}

// FillJournal makes a few large changes that displace as much history as weeks of renewals: 18 MB.
func (d *DHCP) FillJournal() error {
	header := dns.RR_Header{Name: "filler." + d.updater.zone, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: clientTTL}
	for i := range 200 {
		text := &dns.TXT{Hdr: header, Txt: slices.Repeat([]string{fmt.Sprintf("%0250d", i)}, 180)}

		m := d.updater.newMessage()
		m.RemoveRRset([]dns.RR{text})
		m.Insert([]dns.RR{text})
		if _, err := d.updater.send(m); err != nil {
			return err
		}
	}
	return nil
}

// release removes the records of a client.
func (d *DHCP) release(client int) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	delete(d.present, client)
	return d.remove(client)
}

// forget leaves the records of a client to the end of their lease.
func (d *DHCP) forget(client int) {
	d.mu.Lock()
	defer d.mu.Unlock()

	delete(d.present, client)
}

// add follows RFC 4703 section 5.3: the name must be unused, or else have the client's DHCID record.
func (d *DHCP) add(client int) error {
	address, dhcid := d.records(client)

	fresh := d.updater.newMessage()
	fresh.NameNotUsed([]dns.RR{address})
	fresh.Insert([]dns.RR{address, dhcid})
	if rcode, err := d.send(fresh, dns.RcodeYXDomain); rcode == dns.RcodeSuccess || err != nil {
		return err
	}

	again := d.updater.newMessage()
	again.NameUsed([]dns.RR{address})
	again.Used([]dns.RR{dns.Copy(dhcid)})
	again.RemoveRRset([]dns.RR{address})
	again.Insert([]dns.RR{address})
	_, err := d.send(again)
	return err
}

// remove follows RFC 4703 section 5.5: first the address, and then the name if it has no other address. The
// DHCID record is missing if a repeated message was applied before.
func (d *DHCP) remove(client int) error {
	address, dhcid := d.records(client)

	first := d.updater.newMessage()
	first.Used([]dns.RR{dns.Copy(dhcid)})
	first.Remove([]dns.RR{dns.Copy(address)})
	if _, err := d.send(first); err != nil {
		return err
	}

	second := d.updater.newMessage()
	second.Used([]dns.RR{dhcid})
	second.RRsetNotUsed([]dns.RR{address, &dns.AAAA{Hdr: dns.RR_Header{Name: d.Name(client), Rrtype: dns.TypeAAAA}}})
	second.RemoveName([]dns.RR{address})
	_, err := d.send(second, dns.RcodeNXRrset)
	return err
}

func (d *DHCP) send(m *dns.Msg, tolerated ...int) (rcode int, err error) {
	rcode, err = d.updater.send(m, tolerated...)
	if err == nil && rcode == dns.RcodeSuccess {
		d.changes++
	}
	return rcode, err
}

// RenewContinuously renews one of the clients from 0 to clients-1 in each interval, until stop is called.
// stop returns the error that has ended the renewals earlier.
func (d *DHCP) RenewContinuously(clients int, interval time.Duration) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	var err error

	running.Go(func() {
		ticks := time.Tick(interval)
		for i := 0; err == nil; i++ {
			select {
			case <-ticks:
				err = d.Renew(i % clients)
			case <-ctx.Done():
				return
			}
		}
	})

	return func() error {
		cancel()
		running.Wait()
		return err
	}
}

// Verify waits until each running node has exactly the clients that are present: their addresses and DHCID
// records with an owner and a lease, and their PTR records. Renewals pause in the meantime.
func (d *DHCP) Verify() error {
	d.mu.Lock()
	defer d.mu.Unlock()

	var want []string
	for client := range maps.Keys(d.present) {
		reverse, _ := dns.ReverseAddr(addressOf(client).String()) // the address is valid
		want = append(want, d.Name(client)+" A", d.Name(client)+" DHCID", reverse+" PTR")
	}
	slices.Sort(want)

	for _, node := range d.cluster.Nodes {
		var got []string
		var listErr error
		err := eidertest.Until("node "+node.ID+" has the records of all DHCP clients", func() bool {
			got, listErr = d.listRecords(node)
			return !node.Running() || (listErr == nil && slices.Equal(got, want))
		})
		if err != nil {
			return errors.Join(fmt.Errorf("%w\n got %q\nwant %q", err, got, want), listErr)
		}
	}
	return nil
}

// listRecords returns the sorted names and types of the leased records of the key, and of the PTR records of clients.
func (d *DHCP) listRecords(node *eidertest.Node) (list []string, err error) {
	for _, query := range []string{"owned_by=key:dhcp&zone=" + d.updater.zone, "type=PTR&zone=" + ReverseZone} {
		body, err := node.Fetch("/v1/records?"+query, eidertest.Patience)
		if err != nil {
			return nil, err
		}

		for line := range strings.Lines(string(body)) {
			var r struct {
				Owner, Type, RData string
				Expires            time.Time
			}
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				return nil, err
			}
			if !r.Expires.IsZero() || strings.HasPrefix(r.RData, "pc") {
				list = append(list, r.Owner+" "+r.Type)
			}
		}
	}

	slices.Sort(list)
	return list, nil
}

package modeltest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest/model"
)

// automaticOwner is the owner of automatic PTR records.
const automaticOwner = "auto:reverse"

// describe returns a zone as lines of text. No list shows the attributes of disabled records, so
// they are omitted unless all is set; compareOwners counts them.
func describe(z model.Zone, all bool) (lines []string) {
	for r, v := range z.Records {
		line := fmt.Sprintf("%s %d %s %s", ownerName(r.Set), v.TTL, r.Type, r.Data)
		if v.Disabled {
			line += " disabled"
		}
		if v.Owner != "" && (all || !v.Disabled) {
			line += " owner=" + v.Owner
		}
		if v.Lease != nil && (all || !v.Disabled) {
			line += " lease=" + strconv.Itoa(v.Lease.End)
		}
		lines = append(lines, strings.Replace(line, "@", " @", 1))
	}
	for set, text := range z.Comments {
		lines = append(lines, fmt.Sprintf("%s %s comment=%s", set.Name, set.Type, text))
	}
	slices.Sort(lines)
	return lines
}

// missing returns the lines of a that b lacks, each after a line break and a prefix.
func missing(prefix string, a, b []string) (text string) {
	for _, line := range a {
		if !slices.Contains(b, line) {
			text += "\n" + prefix + " " + line
		}
	}
	return text
}

// readZone returns a zone of the cluster with its serial, which is 0 if the zone does not exist.
func (e *episode) readZone(apex string) (z model.Zone, serial int) {
	var page struct {
		RRsets []struct {
			Name, Type string
			TTL        int
			Records    []string
			Comments   []struct{ Text string }
			Claims     []struct {
				Record  string
				Owner   string `json:"owned_by"`
				Expires time.Time
			}
		}
	}

	path := "/eider/v1/zones/" + apex + "/rrsets?limit=1000&type=SOA,VIEW," + strings.Join(types, ",")
	status, body := e.request("", http.MethodGet, path, nil)
	if status == http.StatusNotFound {
		return z, 0
	}
	must(json.Unmarshal(body, &page))

	z = model.NewZone()
	for _, s := range page.RRsets {
		if s.Type == "SOA" {
			serial, _ = strconv.Atoi(strings.Fields(s.Records[0])[2])
			continue
		}

		set := model.Set{Name: s.Name, Type: s.Type}
		for _, data := range s.Records {
			r := model.Record{Set: set, Data: data}
			v := model.Value{TTL: s.TTL}
			if s.Type == "VIEW" {
				_, err := fmt.Sscan(data, &r.View, &v.TTL, &r.Type, &r.Data)
				must(err)
			}
			for _, ownership := range s.Claims {
				if ownership.Record != data {
					continue
				}
				v.Owner = ownership.Owner
				if !ownership.Expires.IsZero() {
					v.Lease = &model.Lease{End: e.leaseEnd(ownership.Expires)}
				}
			}
			z.Records[r] = v
		}
		for _, comment := range s.Comments {
			z.Comments[set] += comment.Text
		}
	}

	e.readDisabled(apex, z)
	return z, serial
}

// readDisabled adds the disabled records of a zone to z, and the comments of their RRsets.
func (e *episode) readDisabled(apex string, z model.Zone) {
	type entry struct {
		Content  string
		Disabled bool
	}
	var zone struct {
		RRsets []struct {
			Name, Type        string
			TTL               int
			Records, Comments []entry
		}
	}
	e.get(&zone, "%s%s", powerDNSZones, apex)

	for _, s := range zone.RRsets {
		set := model.Set{Name: s.Name, Type: s.Type}
		showsAutomaticTTL := z.Has(func(r model.Record, v model.Value) bool { return r.Set == set && v.Owner == automaticOwner })
		for _, r := range s.Records {
			key := model.Record{Set: set, Data: r.Content}
			ttl := s.TTL
			if showsAutomaticTTL { // until the leader removes that record, which the comparison waits for
				ttl = e.zones[apex].Records[key].TTL
			}
			if r.Disabled {
				z.Records[key] = model.Value{TTL: ttl, Disabled: true}
			}
		}

		if len(s.Comments) > 0 && z.Comments[set] == "" {
			z.Comments[set] = s.Comments[0].Content
		}
	}
}

// withAutomaticPTR returns the reverse zone of the model with its automatic records, and their
// targets. got is the zone of the cluster.
func (e *episode) withAutomaticPTR(got model.Zone) (model.Zone, map[string]model.Host) {
	z := e.zones[reverseZone].Clone()
	targets := map[string]model.Host{}
	for _, name := range namesOf(reverseZone) {
		set := model.Set{Name: name, Type: "PTR"}
		current := e.targets[name].Name
		if e.targets == nil {
			current = strings.Join(got.Served(set), "")
		}
		if host, ok := z.AutomaticPTR(name, model.Hosts(e.zones, "192.0.2."+name[:1]), current); ok {
			z.Records[model.Record{Set: set, Data: host.Name}] = model.Value{TTL: host.TTL, Owner: automaticOwner}
			targets[name] = host
		}
	}
	return z, targets
}

// difference returns the differences between some zones of the cluster and of the model. If a zone
// has none, it records its serial and the targets of its automatic PTR records.
func (e *episode) difference(selected []string) (text string) {
	for _, apex := range selected {
		got, serial := e.readZone(apex)
		want, exists := e.zones[apex]
		if exists != (serial != 0) {
			return fmt.Sprintf("\nzone %s has the serial %d; it exists in the model: %t", apex, serial, exists)
		}
		var targets map[string]model.Host
		if exists && apex == reverseZone {
			want, targets = e.withAutomaticPTR(got)
		}
		gotLines := describe(got, false)
		wantLines := describe(want, false)
		if !slices.Equal(gotLines, wantLines) {
			text += missing("cluster:", gotLines, wantLines) + missing("model:  ", wantLines, gotLines)
			continue
		}
		e.serials[apex] = serial
		if apex == reverseZone {
			e.targets = targets
		}
	}
	return text
}

// settleTime limits the wait for changes that the leader makes in the background.
const settleTime = 30 * time.Second

// compare fails unless all zones have the state of the model. It waits for automatic PTR records.
func (e *episode) compare() {
	e.compareZones(apexes, isManualDifference)
}

// compareAfterChange is like compare. Mostly it reads only the changed zone, and the reverse zone
// if its automatic records change.
func (e *episode) compareAfterChange(apex string) {
	const allZonesInterval = 8 // steps
	selected := []string{apex}
	if _, exists := e.zones[reverseZone]; exists && apex != reverseZone {
		if _, targets := e.withAutomaticPTR(model.Zone{}); e.targets == nil || !maps.Equal(targets, e.targets) {
			selected = append(selected, reverseZone)
		}
	}
	if e.steps%allZonesInterval == 0 {
		selected = apexes
	}
	e.compareZones(selected, isManualDifference)
}

// isManualDifference reports whether other records than automatic ones differ.
func isManualDifference(text string) bool {
	return strings.Count(text, "\n") > strings.Count(text, automaticOwner)
}

// compareZones waits until some zones have the state of the model, and fails if a difference is final.
func (e *episode) compareZones(selected []string, isFinal func(difference string) bool) {
	const pollInterval = 125 * time.Millisecond
	for start := time.Now(); ; time.Sleep(pollInterval) {
		difference := e.difference(selected)
		if difference == "" {
			break
		}
		if isFinal(difference) || time.Since(start) > settleTime {
			failf("the records differ:%s", difference)
		}
	}
	e.compareOwners()
	for _, apex := range selected {
		if z, exists := e.zones[apex]; exists {
			e.versions[apex][e.serials[apex]] = z
		}
	}
}

// compareOwners compares the numbers of records and leases of each owner, with disabled records.
func (e *episode) compareOwners() {
	const records, leased = 0, 1 // indexes in the counts
	got := map[string][2]int{}
	want := map[string][2]int{}
	hasDisabled := false
	for apex, z := range e.zones {
		for _, v := range z.Records {
			hasDisabled = hasDisabled || v.Disabled
			count := want[apex+v.Owner]
			count[records]++
			if v.Lease != nil {
				count[leased]++
			}
			want[apex+v.Owner] = count
		}
		delete(want, apex)
	}
	if !hasDisabled {
		return
	}

	var counts []struct {
		Zone, Owner     string
		Records, Leased int
	}
	e.get(&counts, "/eider/v1/owners")
	for _, c := range counts {
		if c.Owner != "" && c.Owner != automaticOwner {
			got[c.Zone+c.Owner] = [2]int{c.Records, c.Leased}
		}
	}

	if !maps.Equal(got, want) {
		failf("the records and leases of owners differ:\ncluster: %v\nmodel:   %v", got, want)
	}
}

// compareAnswer compares the response to a query for an RRset with the model.
func (e *episode) compareAnswer(z model.Zone, set model.Set) {
	client := dns.Client{Timeout: eidertest.Patience}
	r, _, err := client.Exchange(new(dns.Msg).SetQuestion(set.Name, dns.StringToType[set.Type]), e.Nodes[e.node].Query)
	must(err)
	var got []string
	for _, rr := range r.Answer {
		if dns.TypeToString[rr.Header().Rrtype] == set.Type {
			got = append(got, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
	}
	slices.Sort(got)
	if want := z.Answer(set); !slices.Equal(got, want) {
		failf("the answer for %s %s is %q, want %q", set.Name, set.Type, got, want)
	}
}

func (e *episode) verifySignatures() {
	if _, exists := e.zones[signedZone]; exists && e.isSigned {
		e.mustRun("dnssec", "check", signedZone)
	}
}

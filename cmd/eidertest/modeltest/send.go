package modeltest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest/model"
)

// The interfaces through which records are written.
const (
	viaAPI      = "api"
	viaPowerDNS = "powerdns"
	viaUpdate   = "update"
	viaCommand  = "command"
)

const powerDNSZones = "/api/v1/servers/localhost/zones/"

// writer is the author of a request.
type writer struct {
	model.Writer
	via              string
	credential       string // name of a token or key; empty for the admin socket
	expires, confirm time.Duration
	undoes           *model.Change // nil unless the request is an undo
}

func (w writer) String() string {
	return strings.Join(strings.Fields(w.via+" "+w.credential+" "+w.query().Encode()), " ")
}

// undoesOwnChanges reports whether w undoes changes, or has them undone. The model does not know which
// records only --shared has permitted.
func (w writer) undoesOwnChanges() bool { return !w.IsUpdate && !w.Shared }

// removesDisabled reports whether the removals of w include disabled records.
func (w writer) removesDisabled() bool { return w.via == viaPowerDNS || (w.IsUpdate && w.Limited) }

// query returns the options of w as HTTP parameters.
func (w writer) query() url.Values {
	q := url.Values{}
	if w.Owner != "" && !w.Limited {
		q.Set("owner", w.Owner)
	}
	if w.Force {
		q.Set("force", "1")
	}
	if w.expires != 0 {
		q.Set("expires", w.expires.String())
	}
	if w.confirm != 0 {
		q.Set("confirm", w.confirm.String())
	}
	return q
}

// flags returns the options of w as flags of a command.
func (w writer) flags() (flags []string) {
	for name, values := range w.query() {
		flags = append(flags, "--"+name+"="+values[0])
	}
	return flags
}

// response is the response to a change.
type response struct {
	model.Outcome
	text string
}

// result contains the members of a response that a preview must predict.
type result struct {
	Status      string
	Conflict    bool
	NotUndone   []string `json:"not_undone"`
	OtherOwners int      `json:"other_owners"`
	Hosts       int      `json:"hosts"`
	EndedLeases int      `json:"ended_leases"`
	Diff        []struct{ Changes, Attributes []diffLine }
}

type diffLine struct {
	Sign, Owner, Type, RData, Comment string
	TTL                               int
	OwnedBy                           string `json:"owned_by"`
	Disabled                          bool
}

// parseResult returns a result without the records that only the commit determines.
func parseResult(body []byte) (r result) {
	if len(body) > 0 {
		must(json.Unmarshal(body, &r))
	}
	for i := range r.Diff {
		r.Diff[i].Changes = slices.DeleteFunc(r.Diff[i].Changes, func(l diffLine) bool { return !slices.Contains(types, l.Type) })
	}
	return r
}

// submit previews a change and then makes it. It checks the law that a preview equals its change.
func (c *cluster) submit(w writer, method, path string, q url.Values, body any) response {
	previewStatus, preview := c.request(w.credential, method, path+"?dry_run=1&"+q.Encode(), body)
	status, text := c.request(w.credential, method, path+"?"+q.Encode(), body)
	got := parseResult(text)
	predicted := parseResult(preview)

	previewAllows := previewStatus == http.StatusOK || (w.Limited && previewStatus == http.StatusConflict)
	if status == http.StatusNoContent && previewAllows {
		return response{predicted.outcome(previewStatus), string(preview)} // the PowerDNS API hides conflicts
	}
	if status != previewStatus || !reflect.DeepEqual(got, predicted) {
		failf("the preview differs from the change:\npreview: %d %s\nchange:  %d %s", previewStatus, preview, status, text)
	}
	return response{got.outcome(status), string(text)}
}

func (r result) outcome(status int) model.Outcome {
	return model.Outcome{Refused: status >= http.StatusBadRequest, Partial: r.Conflict || len(r.NotUndone) > 0}
}

// runChange runs a command that makes a change.
func (c *cluster) runChange(args ...string) response {
	const refused, usageError, partlyUndone = 1, 2, 3
	text, status := c.command(args...)
	if status == usageError {
		failf("%s: %s", strings.Join(args, " "), text)
	}
	if strings.Contains(text, "record remove: not-found: ") {
		status = 0
	}
	return response{Outcome: model.Outcome{Refused: status == refused, Partial: status == partlyUndone}, text: text}
}

// send sends operations through the interface of w.
func (c *cluster) send(w writer, apex string, ops []model.Op) response {
	switch w.via {
	case viaPowerDNS:
		return c.submit(w, http.MethodPatch, powerDNSZones+apex, w.query(), powerDNSBody(ops))
	case viaUpdate:
		return c.sendUpdate(w, apex, nil, ops)
	case viaCommand:
		return c.runChange(append(recordCommand(ops[0]), w.flags()...)...)
	}
	return c.submit(w, http.MethodPost, "/eider/v1/changes", w.query(), changesBody(ops))
}

type object = map[string]any

func changesBody(ops []model.Op) object {
	var list []object
	for _, op := range ops {
		o := object{"do": op.Kind, "name": op.Name, "type": op.Type}
		switch op.Kind {
		case model.Comment:
			o["comments"] = strings.Fields(op.Data[0])
		case model.Add, model.Replace:
			o["records"] = op.Data
			o["ttl"] = op.TTL
		default:
			o["records"] = op.Data
		}
		list = append(list, o)
	}
	return object{"ops": list}
}

func powerDNSBody(ops []model.Op) object {
	changeTypes := map[model.Kind]string{
		model.Add: "EXTEND", model.Disable: "EXTEND", model.Replace: "REPLACE", model.Remove: "PRUNE", model.Delete: "DELETE",
	}
	var list []object
	for _, op := range ops {
		records := []object{}
		for _, data := range op.Data {
			records = append(records, object{"content": data, "disabled": op.Kind == model.Disable})
		}
		list = append(list, object{"changetype": changeTypes[op.Kind], "name": op.Name, "type": op.Type, "ttl": op.TTL, "records": records})
	}
	return object{"rrsets": list}
}

// ownerName returns the name of an RRset as commands and zone files write it.
func ownerName(set model.Set) string { return strings.TrimSuffix(set.Name+"@"+set.View, "@") }

func recordCommand(op model.Op) []string {
	name := ownerName(op.Set)
	ttl := strconv.Itoa(op.TTL)
	switch op.Kind {
	case model.Add:
		return []string{"record", "add", name, ttl, op.Type, op.Data[0]}
	case model.Replace:
		return append([]string{"record", "set", name, ttl, op.Type}, op.Data...)
	case model.SetTTL:
		return []string{"record", "ttl", name, op.Type, ttl}
	}
	return append([]string{"record", "remove", name, op.Type}, op.Data...)
}

func (c *cluster) sendUpdate(w writer, apex string, prerequisites []model.Prerequisite, ops []model.Op) response {
	m := new(dns.Msg).SetUpdate(apex)
	whole := func(set model.Set) []dns.RR {
		return []dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: set.Name, Rrtype: dns.StringToType[cmp.Or(set.Type, "ANY")]}}}
	}
	for _, p := range prerequisites {
		if p.Exists {
			m.RRsetUsed(whole(p.Set))
		} else {
			m.RRsetNotUsed(whole(p.Set))
		}
	}

	for _, op := range ops {
		var records []dns.RR
		for _, data := range op.Data {
			rr, err := dns.NewRR(fmt.Sprintf("%s %d %s %s", op.Name, op.TTL, op.Type, data))
			must(err)
			records = append(records, rr)
		}
		switch op.Kind {
		case model.Add:
			m.Insert(records)
		case model.Remove:
			m.Remove(records)
		default:
			m.RemoveRRset(whole(op.Set))
		}
	}
	const udpSize, fudge = 1232, 300
	key := w.credential + "."
	m.SetEdns0(udpSize, false).SetTsig(key, dns.HmacSHA256, fudge, time.Now().Unix())
	client := dns.Client{Timeout: eidertest.Patience, TsigSecret: map[string]string{key: c.secrets[w.credential]}}
	r, _, err := client.Exchange(m, c.Nodes[c.node].Query)
	must(err)
	if r.Rcode == dns.RcodeServerFailure {
		panic(&earlyEnd{"SERVFAIL for an update", true})
	}
	extendedErrors := r.IsEdns0().Option
	isRefused := r.Rcode != dns.RcodeSuccess
	return response{
		Outcome: model.Outcome{Refused: isRefused, Partial: !isRefused && len(extendedErrors) > 0},
		text:    fmt.Sprint(dns.RcodeToString[r.Rcode], extendedErrors),
	}
}

package knot

import (
	"fmt"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// entry is an element of an ACL. The first match decides.
type entry struct {
	plan.Match
	tls bool // matches only encrypted requests
}

// aclKeys are the supported options of an ACL.
var aclKeys = strings.Fields("address key remote action deny protocol update-type update-owner " +
	"update-owner-match update-owner-name comment")

// accessRules converts the ACLs of a zone.
func (r *reader) accessRules(apex record.Name, in zoneItem) (out []access.Rule) {
	for _, op := range [...]access.Operation{access.Transfer, access.Notify, access.Update} {
		key := fmt.Sprint(op, in.all("acl"), in.all("notify")) // most zones share their ACLs
		if rules, known := r.rulesByACL[key]; known && op != access.Update {
			out = append(out, rules...)
			continue
		}

		list := r.automaticEntries(op, in)
		for _, id := range in.all("acl") {
			it := r.named["acl"][id]
			if it == nil { // it might have denied clients
				r.notImportedOnce(in.own.at, "", "unknown acl %q", plan.Truncate(id))
				list = append(list, entry{Not: true, Unknown: true})
				continue
			}

			actions := it.all("action")
			deny := isOn(it.last("deny"))
			if len(actions) > 0 && !slices.Contains(actions, op.Names()[0]) {
				continue
			}
			deniesPartOfUpdates := deny && op == access.Update && it.isScoped()
			if deniesPartOfUpdates && len(actions) > 0 {
				continue // handled by deniedClients
			}

			clients, complete := r.clientsOf(it)
			if deny || len(actions) == 0 { // an ACL without an action denies everything
				list = append(list, negate(clients, complete)...)
				continue
			}
			if !r.isSupported(it) {
				continue
			}

			if op == access.Update && len(in.all("master")) > 0 {
				r.notImportedOnce(it.at, "send updates to the primary",
					"acl %q: Knot DNS forwards updates of secondary zones to the primary; Eider refuses them", it.id)
			} else if op == access.Update {
				out = append(out, r.updateRules(apex, in, it, list, clients)...)
			} else {
				list = append(list, clients...)
			}
		}

		if op != access.Update {
			r.rulesByACL[key] = r.buildRules(list, op)
			out = append(out, r.rulesByACL[key]...)
		}
	}
	return out
}

// negate returns entries that deny the clients. If the list is incomplete, it adds an unknown
// entry.
func negate(clients []entry, complete bool) (out []entry) {
	for _, m := range clients {
		m.Not = true
		out = append(out, m)
	}
	if !complete {
		out = append(out, entry{Not: true, Unknown: true})
	}
	return out
}

// certificateKeys are the options of an ACL or remote that authenticate TLS peers.
var certificateKeys = []string{"cert-key", "cert-hostname", "cert-validate"}

// isSupported reports whether access rules can express all conditions of an ACL. If not, it adds a
// remark, and the ACL allows no client.
func (r *reader) isSupported(it *item) bool {
	const hintKey = "a TSIG key: " + plan.HintKey
	unsupported := ""
	instead := hintKey
	for _, l := range it.lines {
		switch {
		case slices.Contains(aclKeys, l.key), isEmpty(l.values), slices.Contains(r.Ignore, l.key):
		case slices.Contains(certificateKeys, l.key):
			unsupported = l.key
		default:
			unsupported = l.key
			instead = hintKey + "; or `--ignore " + plan.Truncate(l.key) + "`, if it does not restrict access"
		}
	}

	for _, p := range it.all("protocol") {
		if !slices.Contains([]string{"udp", "tcp", "tls", "quic"}, p) {
			unsupported = "protocol: " + p
		}
	}

	if unsupported != "" {
		r.notImportedOnce(it.at, instead, "acl %q requires `%s`, which access rules cannot express, so it allows no client",
			it.id, plan.Truncate(unsupported))
	}
	return unsupported == ""
}

// automaticEntries returns the entries of `automatic-acl`: NOTIFY targets may transfer the zone.
// NOTIFY messages from primaries need no rule in Eider.
func (r *reader) automaticEntries(op access.Operation, in zoneItem) []entry {
	if !r.automatic || op != access.Transfer {
		return nil
	}
	out, _ := r.remoteEntries(r.remotes(in.own.at, slices.DeleteFunc(r.expandGroups(in.all("notify")), func(id string) bool {
		own := r.named["remote"][id].last("automatic-acl")
		return own != "" && !isOn(own)
	})))
	return out
}

// buildRules converts list to rules for all transports, and additional rules that require TLS.
func (r *reader) buildRules(list []entry, op access.Operation) []access.Rule {
	var plain, encrypted []plan.Match
	hasTLS := false
	for _, m := range list {
		encrypted = append(encrypted, m.Match)
		if m.tls && !m.Not {
			hasTLS = true
		} else {
			plain = append(plain, m.Match)
		}
	}

	rules, _, err := plan.Rules(plain, op)
	if hasTLS {
		more, _, tlsErr := plan.Rules(encrypted, op)
		if err == nil {
			err = tlsErr
		}
		for _, rule := range more {
			hasSameClients := func(existing access.Rule) bool {
				return existing.Key == rule.Key && slices.Equal(existing.Prefixes, rule.Prefixes)
			}
			if !slices.ContainsFunc(rules, hasSameClients) {
				rule.TLS = true
				rules = append(rules, rule)
			}
		}
	}

	if err != nil {
		r.notImportedOnce(plan.Location{File: "acl"}, "a separate rule for the key: `eider acl add`",
			"%s: %v; signed and unsigned requests from these clients are denied", op.Names()[0], err)
	}
	return rules
}

// remoteEntries converts remotes to entries. It reports whether the result is complete.
func (r *reader) remoteEntries(list []remote, complete bool) (out []entry, _ bool) {
	for _, m := range list {
		addr, _, _ := strings.Cut(m.addr, "@")
		p, ok := plan.ParsePrefix(addr)
		if !ok || m.certificate {
			if m.certificate {
				r.notImportedOnce(m.at,
					"a TSIG key: `eider key add KEY`, then `"+
						suggest.Command("eider acl add --zone ZONE --key KEY --prefix=%v --allow OPERATION", addr)+"`",
					"remote %q is denied: it authenticates with a certificate, which access rules cannot express", m.id)
			}
			complete = false
			continue
		}
		out = append(out, entry{Set: plan.Addresses(p), Key: m.key, tls: m.tls})
	}
	return out, complete
}

// clientsOf returns the clients that an ACL matches, and whether the list is complete.
func (r *reader) clientsOf(it *item) (out []entry, complete bool) {
	if it.clients == nil {
		out, complete := r.findClients(it)
		it.clients = &aclClients{out, complete}
	}
	return it.clients.list, it.clients.complete
}

// aclClients are the clients that an ACL matches.
type aclClients struct {
	list     []entry
	complete bool
}

func (r *reader) findClients(it *item) (out []entry, complete bool) {
	if ids := it.all("remote"); len(ids) > 0 {
		return r.remoteEntries(r.remotes(it.at, ids))
	}
	complete = true
	tls := it.all("protocol")
	encrypted := len(tls) > 0 && !slices.Contains(tls, "udp") && !slices.Contains(tls, "tcp")
	var set *netipx.IPSet
	if list := it.all("address"); len(list) > 0 {
		set, complete = r.parseAddresses(it.at, list)
	}
	keys := it.all("key")
	if len(keys) == 0 {
		return []entry{{Set: set, tls: encrypted}}, complete
	}
	for _, text := range keys {
		key, ok := r.plan.UseKey(text)
		if !ok {
			complete = false
			r.notImportedOnce(it.at, plan.HintKey, "acl %q: its key %q is not imported", it.id, text)
			continue
		}
		out = append(out, entry{Set: set, Key: key, tls: encrypted})
	}
	return out, complete
}

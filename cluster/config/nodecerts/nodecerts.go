// Package nodecerts is the replicated list of the certificates that nodes have used, with their
// revocations. It only reads views and builds changes.
package nodecerts

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// NodeCertificate describes the certificate of a node.
type NodeCertificate struct {
	ID        string    `json:"id"` // hash of the signed content, since two CAs may use one serial
	Node      string    `json:"node"`
	Serial    string    `json:"serial"`       // hexadecimal
	CA        string    `json:"ca,omitempty"` // authority key identifier, hexadecimal
	NotBefore time.Time `json:"not_before"`
	Expires   time.Time `json:"expires"`
	InUse     bool      `json:"in_use"` // the latest certificate of a member
	Revoked   time.Time `json:"revoked,omitzero"`
	By        string    `json:"by,omitempty"` // author of the revocation
}

// Describe returns the description of a node's certificate.
func Describe(node string, cert *x509.Certificate) NodeCertificate {
	sum := sha256.Sum256(cert.RawTBSCertificate) // without the signature, which has several valid forms
	return NodeCertificate{
		ID: hex.EncodeToString(sum[:16]), Node: node, Serial: cert.SerialNumber.Text(16), CA: hex.EncodeToString(cert.AuthorityKeyId),
		NotBefore: cert.NotBefore.UTC(), Expires: cert.NotAfter.UTC(),
	}
}

// IsRevoked reports whether the certificate is revoked.
func (c NodeCertificate) IsRevoked() bool { return !c.Revoked.IsZero() }

func (c NodeCertificate) label() string { return "node " + c.Node + " serial " + c.Serial }

// entry is the value of a slot.
type entry struct {
	NodeCertificate
	// Revocation is the label of a revoked certificate. The history records only this field.
	Revocation string `json:"revocation,omitempty"`
}

var list = settinglist.Declare(settinglist.List[entry]{
	Kind: settinglist.Kind{
		Name: "node certificate", Plural: "node certificates", First: record.SettingNodeCertificate, Limit: record.MaxNodeCertificates,
		Counter: settinglist.Counter{Setting: record.SettingNodeCertificates, Lists: 1}, Restore: settinglist.AfterZones,
	},
	Key: func(e entry) string { return e.ID },
	Describe: func(label string, e entry) string {
		if e.IsRevoked() {
			return label + " revoked: " + e.label()
		}
		return label + ": " + e.label()
	},
})

// All returns the certificates by node, oldest first.
func All(view settinglist.Reader) []NodeCertificate {
	all := []NodeCertificate{}
	for _, e := range list.All(view) {
		all = append(all, e.NodeCertificate)
	}
	slices.SortStableFunc(all, func(a, b NodeCertificate) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), a.NotBefore.Compare(b.NotBefore))
	})
	return all
}

// Members maps each member to the ID of its certificate, or to "" if it has not responded.
type Members map[string]string

// Use reports whether a member uses a certificate. Without a response, the stored value applies.
func (m Members) Use(c NodeCertificate) bool {
	id, isMember := m[c.Node]
	if !isMember {
		return false
	}
	return id == c.ID || (id == "" && c.InUse)
}

// Record returns the change that adds the unknown certificates of seen, and updates InUse.
func Record(view settinglist.Reader, seen []NodeCertificate, members Members, now time.Time) (record.Change, error) {
	e := newEditor(view, now)
	for _, c := range All(view) {
		if members.Use(c) != c.InUse {
			c.InUse = !c.InUse
			e.put(c)
		}
	}
	for _, c := range seen {
		if _, isKnown := e.find(c.ID); !isKnown {
			c.InUse = members.Use(c)
			e.put(c)
		}
	}
	return e.Change()
}

// Add returns the change that adds the unknown ones among certificates that no node uses yet.
func Add(view settinglist.Reader, certs []NodeCertificate) (record.Change, error) {
	e := newEditor(view, time.Time{}) // the local clock must not expire a revocation
	for _, c := range certs {
		if _, isKnown := e.find(c.ID); !isKnown {
			e.put(c)
		}
	}
	return e.Change()
}

// editor changes the list, which it decodes once.
type editor struct {
	*settinglist.Edit
	bySlot map[int]NodeCertificate
	slotOf map[string]int // by ID
	now    time.Time
}

func newEditor(view settinglist.Reader, now time.Time) *editor {
	e := &editor{list.Edit(view), map[int]NodeCertificate{}, map[string]int{}, now}
	for slot, stored := range list.All(view) {
		e.bySlot[slot] = stored.NodeCertificate
		e.slotOf[stored.ID] = slot
	}
	return e
}

func (e *editor) find(id string) (NodeCertificate, bool) {
	if slot, ok := e.slotOf[id]; ok {
		return e.bySlot[slot], true
	}
	return NodeCertificate{}, false
}

// put adds or replaces a certificate. In a full list, it takes the slot of another one.
func (e *editor) put(c NodeCertificate) {
	value := entry{NodeCertificate: c}
	if c.IsRevoked() {
		value.Revocation = c.label()
	}
	slot, ok := e.slotOf[c.ID]
	if !ok && len(e.bySlot) >= list.Limit {
		slot, ok = e.leastNeeded()
	}
	if ok {
		delete(e.slotOf, e.bySlot[slot].ID)
		list.Set(e.Edit, slot, value)
	} else {
		slot = list.Add(e.Edit, value)
	}
	e.bySlot[slot] = c
	e.slotOf[c.ID] = slot
}

// leastNeeded returns the slot of the oldest unused certificate, preferably an expired one. A
// revocation stays until its certificate expires.
func (e *editor) leastNeeded() (slot int, ok bool) {
	hasExpired := false
	for i := range list.Limit {
		c := e.bySlot[i]
		isExpired := c.Expires.Before(e.now)
		switch {
		case c.InUse, !isExpired && (c.IsRevoked() || hasExpired):
		case !ok, isExpired && !hasExpired, c.NotBefore.Before(e.bySlot[slot].NotBefore):
			slot = i
			ok = true
			hasExpired = isExpired
		}
	}
	return slot, ok
}

// restorer replaces the default restore of the list, whose entries also describe the present members.
type restorer struct{ settinglist.Content }

func init() { list.Content = restorer{list.Content} }

// PlanRestore adds the certificates and revocations of saved. It never makes a certificate valid
// again, and never revokes one that a member uses.
func (restorer) PlanRestore(current, saved settinglist.Reader, _ bool) (plan settinglist.RestorePlan) {
	e := newEditor(current, time.Now())
	for _, c := range All(saved) {
		switch stored, exists := e.find(c.ID); {
		case stored.IsRevoked(), !c.IsRevoked() && exists:
		case stored.InUse:
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("node %s uses a certificate that the backup has revoked (serial %s), "+
				"so it stays valid; give the node a new one, then revoke this one", c.Node, c.Serial))
		default:
			c.InUse = false
			e.put(c)
		}
	}
	switch change, err := e.Change(); {
	case err != nil:
		plan.Errors = []error{err}
	case len(change.Ops) > 0:
		plan.Changes = []record.Change{change}
	}
	return plan
}

// Entries returns only the revocations, since the other entries have no effect.
func (restorer) Entries(view settinglist.Reader) map[string]string {
	entries := map[string]string{}
	for _, c := range All(view) {
		if c.IsRevoked() {
			entries["revocation of "+c.label()] = c.ID
		}
	}
	return entries
}

// Select returns the recorded certificates of a node: all, or those with a hexadecimal serial.
func Select(view settinglist.Reader, node, serial string) ([]NodeCertificate, error) {
	digits := strings.TrimLeft(strings.ToLower(strings.ReplaceAll(serial, ":", "")), "0") // OpenSSL prints it differently
	selected := slices.DeleteFunc(All(view), func(c NodeCertificate) bool {
		return c.Node != node || (serial != "" && c.Serial != digits)
	})
	if len(selected) > 0 {
		return selected, nil
	}

	subject := fmt.Sprintf("node %.80q", node)
	if serial != "" {
		subject += fmt.Sprintf(" with the serial %.80q", serial)
	}
	return nil, fmt.Errorf("no certificate of %s is recorded; `eider certificate list` shows the recorded ones, "+
		"and `eider certificate revoke --file FILE` revokes any other", subject)
}

// Revoke returns the change that revokes certificates, which need not be recorded. It fails if a
// member may use one of them.
func Revoke(view settinglist.Reader, selected []NodeCertificate, members Members, now time.Time, by string) (record.Change, error) {
	e := newEditor(view, now)
	hasLatest := map[string]bool{}
	for _, c := range e.bySlot {
		hasLatest[c.Node] = hasLatest[c.Node] || c.InUse
	}
	for _, c := range selected {
		if stored, ok := e.find(c.ID); ok {
			c = stored
		}
		remove := suggest.Command("eider cluster remove %v", c.Node)
		switch reported, isMember := members[c.Node]; {
		case c.IsRevoked():
			continue
		case members.Use(c):
			return record.Change{}, fmt.Errorf("node %s is a member, and still uses the certificate with the serial %s; first run `%s`, "+
				"or give the node a new certificate, and select the old one with --serial", c.Node, c.Serial, remove)
		case isMember && reported == "" && !hasLatest[c.Node]:
			return record.Change{}, fmt.Errorf("node %s is a member, and has not reported its certificate; start it, or first run `%s`",
				c.Node, remove)
		}
		c.InUse = false
		c.Revoked = now.UTC().Truncate(time.Second)
		c.By = by
		e.put(c)
	}
	return e.Change()
}

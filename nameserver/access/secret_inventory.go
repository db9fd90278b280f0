package access

import (
	"slices"
	"strings"
)

// The values of SecretInfo.State.
const (
	SecretCurrent  = "current"
	SecretNew      = "new" // the cluster has never chosen it
	SecretPrevious = "previous"
	SecretRetired  = "retired"
)

// SecretInfo describes a secret without revealing it.
type SecretInfo struct {
	ID     string   `json:"id"`
	State  string   `json:"state"`  // new, current, previous or retired
	Values int      `json:"values"` // number of stored values that the queried node decrypts with it
	Nodes  []string `json:"nodes"`  // the reachable members that have it in a file
}

// SecretInventory assigns the stored values to their secrets.
type SecretInventory struct {
	Secrets       []SecretInfo `json:"secrets"`
	Undecryptable []string     `json:"undecryptable"` // the values that no secret of the queried node decrypts
}

// entry returns the entry of a secret, which is valid until the next call. It adds a missing one.
func (inv *SecretInventory) entry(id string) *SecretInfo {
	at := slices.IndexFunc(inv.Secrets, func(s SecretInfo) bool { return s.ID == id })
	if at < 0 {
		at = len(inv.Secrets)
		inv.Secrets = append(inv.Secrets, SecretInfo{ID: id, State: SecretNew, Nodes: []string{}})
	}
	return &inv.Secrets[at]
}

// AddNode records the secrets that a member has.
func (inv *SecretInventory) AddNode(node string, ids []string) {
	for _, id := range ids {
		e := inv.entry(id)
		e.Nodes = append(e.Nodes, node)
	}
}

// IDs returns the secrets that have a state.
func (inv *SecretInventory) IDs(state string) (ids []string) {
	for _, s := range inv.Secrets {
		if s.State == state {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Pending returns the number of values that need another secret than the current one.
func (inv *SecretInventory) Pending() (n int) {
	for _, s := range inv.Secrets {
		if s.State != SecretCurrent {
			n += s.Values
		}
	}
	return n
}

// Inventory tries the secrets of this node on all stored values. The result names no nodes.
func (s *Secret) Inventory() SecretInventory {
	view := s.view()
	defer view.Close()
	return s.inventory(view)
}

func (s *Secret) inventory(view Reader) SecretInventory {
	inv := SecretInventory{Secrets: []SecretInfo{}, Undecryptable: []string{}}
	set, err := s.reload()
	choice := SecretChoiceOf(view)

	for _, id := range choice.Retired {
		inv.entry(id).State = SecretRetired
	}
	for _, id := range choice.Previous {
		inv.entry(id).State = SecretPrevious
	}
	if choice.Current != "" {
		inv.entry(choice.Current).State = SecretCurrent
	} else if err == nil {
		inv.entry(fingerprintText(set.active(choice))).State = SecretCurrent
	}

	counts := make([]int, len(set.known))
	for sealed := range s.storedWithContexts(view) {
		if at := set.known.indexFor(sealed); at >= 0 {
			counts[at]++
		} else if sealed.Context == "" {
			inv.Undecryptable = append(inv.Undecryptable, sealed.Label)
		}
	}

	for at, count := range counts {
		if count > 0 {
			inv.entry(fingerprintText(set.known[at])).Values = count
		}
	}
	return inv
}

// NeededIDs returns backup.Header.SecretIDs for the current state. If this node cannot decrypt a value,
// the result includes the secrets that the cluster has chosen and not retired.
func (s *Secret) NeededIDs() string {
	var ids []string
	found := s.Inventory()
	choice := s.Choice()
	for _, secret := range found.Secrets {
		isChosen := secret.ID == choice.Current || secret.State == SecretPrevious
		if secret.Values > 0 || (isChosen && len(found.Undecryptable) > 0) {
			ids = append(ids, secret.ID)
		}
	}
	return strings.Join(ids, ",")
}

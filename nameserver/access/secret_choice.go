package access

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// SecretChoice is the value of record.SettingSecret. It names secrets by their fingerprints.
type SecretChoice struct {
	Current    string   `json:"current"`            // empty until the first switch or adoption
	Previous   []string `json:"previous,omitempty"` // stored values may still need them
	Retired    []string `json:"retired,omitempty"`  // the oldest first
	IsSwitched bool     `json:"switched,omitempty"` // only Current encrypts, and the leader re-encrypts all other values
	IsAdopted  bool     `json:"adopted,omitempty"`  // the secret of undecryptable values is lost
}

// maxRetired is the number of retired secrets that a cluster remembers.
const maxRetired = 100

// SecretChoiceOf returns the choice in a view.
func SecretChoiceOf(view Reader) (choice SecretChoice) {
	if value := view.Setting(record.SettingSecret); value != nil {
		_ = json.Unmarshal(value, &choice) // without a choice, the stored values show the right secret
	}
	return choice
}

// Choice returns the current choice of the cluster.
func (s *Secret) Choice() SecretChoice {
	view := s.view()
	defer view.Close()
	return SecretChoiceOf(view)
}

// HasReplaced reports whether a secret is a previous or retired one.
func (c SecretChoice) HasReplaced(id string) bool {
	return slices.Contains(c.Previous, id) || slices.Contains(c.Retired, id)
}

func (c SecretChoice) hasAdopted(secret []byte) bool {
	return c.IsAdopted && c.Current == fingerprintText(secret)
}

// editChoice proposes the choice that edit leaves.
func (e *Editor) editChoice(ctx context.Context, edit func(Reader, *SecretChoice) error) (record.Result, error) {
	return record.Edit(ctx, "secrets", e.Propose, e.CatchUp, func() (c record.Change, err error) {
		view, err := settinglist.OrEmpty(e.View())
		defer view.Close()
		if err != nil {
			return c, err
		}
		choice := SecretChoiceOf(view)
		if err := edit(view, &choice); err != nil {
			return c, err
		}
		value, err := json.Marshal(choice)
		op := record.SetSettingOp(record.SettingSecret, value)
		return record.Change{Pre: choiceUnchanged(view), Ops: []record.Op{op}}, err
	})
}

func choiceUnchanged(view Reader) []record.Precondition {
	return []record.Precondition{record.SettingIs(record.SettingSecret, view.Setting(record.SettingSecret))}
}

// AdoptSecret makes the file of this node the secret for new keys, although it does not decrypt the
// stored ones. These remain. The caller must verify that no other node has their secret.
func (e *Editor) AdoptSecret(ctx context.Context) (record.Result, error) {
	set, err := e.Secret.readAsAtStart()
	if err != nil {
		return record.Result{}, fmt.Errorf("%w; run `eider key init-secret --force` and copy the file to all nodes", err)
	}
	return e.editChoice(ctx, func(_ Reader, c *SecretChoice) error {
		id := fingerprintText(set.active(*c))
		if c.HasReplaced(id) {
			return fmt.Errorf("the secret %s of this node was replaced; first run `eider key new-secret` and `eider key switch-secret`", id)
		}
		c.IsSwitched = c.IsSwitched && id == c.Current
		c.Current = id
		c.IsAdopted = true
		return nil
	})
}

// SwitchSecret makes a secret of this node the only one that encrypts. checkMembers returns an error
// unless all members have it.
func (e *Editor) SwitchSecret(ctx context.Context, id string, checkMembers func() error) (record.Result, error) {
	return e.editChoice(ctx, func(view Reader, c *SecretChoice) error {
		set, fileErr := e.Secret.readAsAtStart()
		switch isMissing := set.inFiles.find(id) == nil; {
		case slices.Contains(c.Retired, id):
			return fmt.Errorf("the secret %s is retired; create another one with `eider key new-secret`", id)
		case isMissing && fileErr != nil:
			return fileErr
		case isMissing:
			return fmt.Errorf("this node has no file with the secret %q; `eider key list-secrets` shows the secrets of all nodes", id)
		case c.IsSwitched && c.Current == id:
			return nil
		}
		for _, other := range e.Secret.inventory(view).Secrets {
			wasUsed := other.State == SecretCurrent || other.Values > 0
			if wasUsed && !c.HasReplaced(other.ID) {
				c.Previous = append(c.Previous, other.ID)
			}
		}
		c.Previous = slices.DeleteFunc(c.Previous, func(other string) bool { return other == id })
		c.Current = id
		c.IsSwitched = true
		c.IsAdopted = false
		return checkMembers()
	})
}

// RetireSecrets retires the previous secrets, unless a stored value needs one. If this node lacks a
// secret that a value may need, checkLost returns an error unless all other nodes lack it, too.
func (e *Editor) RetireSecrets(ctx context.Context, checkLost func(id string) error) (record.Result, error) {
	if e.CatchUp != nil { // no precondition covers the values
		e.CatchUp(ctx)
	}

	return e.editChoice(ctx, func(view Reader, c *SecretChoice) error {
		if len(c.Previous)+len(c.Retired) == 0 {
			return errors.New("the cluster has no previous secret; first run `eider key new-secret` and `eider key switch-secret`")
		}

		found := e.Secret.inventory(view)
		idsInFiles := e.Secret.FileIDs()
		if !slices.Contains(idsInFiles, c.Current) {
			return e.Secret.missingSecretError(c.Current)
		}
		if pending := found.Pending(); pending > 0 {
			return fmt.Errorf("stored values still need a previous secret (%d); the leader re-encrypts them if it has both secrets: "+
				"see `eider key list-secrets`", pending)
		}

		for _, id := range c.Previous {
			if len(found.Undecryptable) == 0 || slices.Contains(idsInFiles, id) {
				continue
			}
			if err := checkLost(id); err != nil {
				return err
			}
		}

		retired := slices.Concat(c.Retired, c.Previous)
		c.Previous = nil
		c.Retired = retired[max(0, len(retired)-maxRetired):]
		return nil
	})
}

package access

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// replacement is a cluster with the key "k." and a new secret.
type replacement struct {
	*fixture
	t                     *testing.T
	oldID, newID, newFile string
}

func startReplacement(t *testing.T) replacement {
	r := replacement{fixture: newFixture(t), t: t}
	r.restart()
	r.oldID = r.Secret.Fingerprint()
	var err error
	r.newFile, r.newID, err = AddSecretFile(r.Secret.path, "")
	r.want("", err)
	r.want("", r.putKey("k.", secret, false))
	return r
}

func (r replacement) restart() {
	r.Secret = NewClusterSecret(r.Secret.path, SecretCluster{r.View, slices.Values([]slots.Sealed{}), func() string { return "" }})
}

func (r replacement) want(text string, err error) {
	r.t.Helper()
	if (err == nil) != (text == "") || (err != nil && !strings.Contains(err.Error(), text)) {
		r.t.Fatalf("got %v, want %q", err, text)
	}
}

func (r replacement) putKey(name string, text []byte, replace bool) error {
	algorithm, minMAC, _ := tsig.ParseAlgorithm("hmac-sha256")
	_, err := r.storeKey(r.t.Context(), &tsig.Key{Name: record.MustName(name), Algorithm: algorithm, MinMAC: minMAC, Secret: text}, replace)
	return err
}

func (r replacement) switchTo(id string) error {
	_, err := r.SwitchSecret(r.t.Context(), id, func() error { return nil })
	return err
}

func (r replacement) retire(ofOthers error) error {
	_, err := r.RetireSecrets(r.t.Context(), func(string) error { return ofOthers })
	return err
}

func (r replacement) plan() []record.Change {
	changes, _ := r.Secret.PlanReencryption()
	return changes
}

func (r replacement) wantKey(text []byte, needs ...string) {
	r.t.Helper()
	k, err := r.Secret.open(keyList.Sorted(r.View())[0])
	r.want("", err)
	if got := r.Secret.NeededIDs(); !bytes.Equal(k.Secret, text) || got != strings.Join(needs, ",") {
		r.t.Fatalf("the key is %q and needs %s, want %q and %s", k.Secret, got, text, needs)
	}
}

func TestReplacementLosesNoKey(t *testing.T) {
	for rule, run := range map[string]func(r replacement){
		"a new file switches nothing": func(r replacement) {
			r.store.Apply(r.plan()...)
			r.wantKey(secret, r.oldID)
			r.want("no previous secret", r.retire(nil))
			r.want("no file with the secret", r.switchTo("typo"))
		},
		"retirement follows re-encryption, and is final": func(r replacement) {
			r.want("", r.switchTo(r.newID))
			r.want("", r.putKey("later.", secret, false))
			r.want("exists", r.putKey("k.", secret, false))
			r.wantKey(secret, r.oldID, r.newID)
			r.want("still need", r.retire(nil))
			r.store.Apply(r.plan()...)
			r.want("", r.retire(nil))
			r.want("is retired", r.switchTo(r.oldID))
			r.want("", os.Remove(r.Secret.path))
			r.restart()
			r.wantKey(secret, r.newID)
		},
		"a concurrent change wins": func(r replacement) {
			r.want("", r.switchTo(r.newID))
			outdated := r.plan()
			other := bytes.Repeat([]byte{7}, len(secret))
			r.want("", r.putKey("k.", other, true))
			r.store.Apply(outdated...)
			r.wantKey(other, r.newID)
		},
		"a switch back voids the plan of a former leader": func(r replacement) {
			r.want("", r.switchTo(r.newID))
			outdated := r.plan()
			r.want("", r.switchTo(r.oldID))
			r.store.Apply(outdated...)
			r.wantKey(secret, r.oldID)
		},
		"without the new file, the old secret stays out of use": func(r replacement) {
			r.want("", r.switchTo(r.newID))
			r.want("", os.Remove(r.newFile))
			r.store.Apply(r.plan()...)
			r.restart()
			r.wantKey(secret, r.oldID)
			r.want(r.Secret.Check().Missing, r.putKey("later.", secret, false))
			_, err := r.Secret.Derive("sessions")
			r.want(r.newID, err)
			_, err = r.AdoptSecret(r.t.Context())
			r.want("was replaced", err)
		},
		"an undecryptable value is listed, and stays until its file returns": func(r replacement) {
			r.want("", r.switchTo(r.newID))
			r.want("", os.Rename(r.Secret.path, r.Secret.path+"~"))
			r.restart()
			r.store.Apply(r.plan()...)
			if got := r.Secret.Inventory().Undecryptable; !slices.Equal(got, []string{"TSIG key k."}) {
				r.t.Errorf("listed %q", got)
			}
			r.want("elsewhere", r.retire(errors.New("elsewhere")))
			r.want("", r.retire(nil))
			_, _, err := AddSecretFile(r.Secret.path, r.Secret.path+"~")
			r.want("", err)
			r.store.Apply(r.plan()...)
			r.wantKey(secret, r.newID)
		},
		"derived keys change with the switch": func(r replacement) {
			for _, path := range []string{r.Secret.path, r.newFile} {
				got, _ := r.Secret.Derive("sessions")
				if want, err := NewSecret(path).Derive("sessions"); err != nil || !bytes.Equal(got, want) {
					r.t.Errorf("not derived from %s: %v", path, err)
				}
				r.want("", r.switchTo(r.newID))
			}
		},
	} {
		t.Run(rule, func(t *testing.T) { run(startReplacement(t)) })
	}
}

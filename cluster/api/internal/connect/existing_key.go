package connect

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// The key of a request may exist already. There are three cases:
//
//   - It has rules of the request, or is that of this secondary. This is a repetition, which keeps the secret.
//   - Nothing names it, as after its rules have ended with their zone. The request adopts it, and gives it a
//     new secret: the zone may have another holder now, and the former one must not get access to it.
//   - It serves another purpose, and the request is refused.

// checkAdoption returns an error unless nothing names the existing key of the request.
func (a *attempt) checkAdoption(view store.Reader) error {
	use, err := a.sandbox.KeyUse(a.key)
	if err != nil {
		return err
	}
	if c := connectionOf(view, a.key); use == "" && c != nil && !a.isConnectedTo(a.rules[0].Zone) {
		use = "a connected secondary of " + c.Zone.String()
	}

	if use == "" {
		return nil
	}
	return invalid("credential", "the key %s exists, and %s names it; %s", a.credential, use, a.otherKeyAdvice())
}

// otherKeyAdvice ends the refusal of a key that serves another purpose.
func (r *request) otherKeyAdvice() string {
	return fmt.Sprintf("choose another name for the credential with --credential; if no client needs this key, first run `%s`",
		suggest.Command("eider disconnect %v", r.credential))
}

// InstanceError is the refusal of a request for external-dns that may be meant for a second instance.
type InstanceError struct{ text string }

func (e *InstanceError) Error() string { return e.text }

// checkInstance returns an InstanceError if the existing key of external-dns owns records, and the user has
// not chosen that key. Each instance deletes the records of its key that its Kubernetes cluster lacks.
func (a *attempt) checkInstance(view store.Reader) error {
	if a.Purpose != forServices || a.isCredentialChosen {
		return nil
	}
	owned := operator.CountOwned(view, access.Client{Key: a.key}.OwnerID())
	if owned == 0 {
		return nil
	}

	return &InstanceError{fmt.Sprintf("the key %s owns %s, which a second instance of external-dns with this key would delete, "+
		"so enter its name as the credential, or a new name; for the same instance, run `%s`; for another one, run `%s`",
		a.credential, phrase.Count(owned, "record"), a.commandWith(a.credential), a.commandWith(a.unusedKeyName(view)))}
}

// commandWith returns the command for the request of external-dns with another credential.
func (r *request) commandWith(credential string) string {
	if r.serverText == "" {
		return suggest.Command("eider connect external-dns %v --credential=%v", r.names[0], credential)
	}
	return suggest.Command("eider connect external-dns %v --server=%v --credential=%v", r.names[0], r.serverText, credential)
}

// unusedKeyName returns the credential with the first number from 2 on that no key has.
func (r *request) unusedKeyName(view store.Reader) string {
	for n := 2; ; n++ {
		suffix := "-" + strconv.Itoa(n)
		stem := r.credential[:min(len(r.credential), tokens.MaxName-len(suffix))]
		name := strings.TrimRight(stem, "-") + suffix

		key, _ := record.ParseName(name) // if it is too long, the suggested command says so
		if !access.HasKey(view, key) {
			return name
		}
	}
}

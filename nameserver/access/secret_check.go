package access

import (
	"encoding/hex"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/settinglist"
)

// SecretCluster is the cluster with which a Secret compares its file.
type SecretCluster struct {
	View func() settinglist.View
	// Sealed iterates over the stored values that Seal has returned.
	Sealed iter.Seq[settinglist.Sealed]
	// Majority returns the Fingerprint that most members report, or "". It is called only while
	// nothing is encrypted.
	Majority func() string
}

// NewClusterSecret is like NewSecret, but the result encrypts only with the secret of the cluster. It
// reads the file at once, in case that is replaced before the first use.
func NewClusterSecret(path string, cluster SecretCluster) *Secret {
	s := &Secret{path: path, cluster: &cluster}
	_, _ = s.read() // Check reports the error
	return s
}

// SkipSettled makes the checks that run regularly use list in place of SecretCluster.Sealed. list may omit
// the values for which isSettled is true, and may remember that result for as long as the value and basis
// stay the same. Call SkipSettled before any other method.
func (s *Secret) SkipSettled(list func(basis string, isSettled func(settinglist.Sealed) bool) iter.Seq[settinglist.Sealed]) {
	s.listUnsettled = list
}

func (s *Secret) view() settinglist.View {
	if s.cluster == nil {
		empty, _ := settinglist.OrEmpty(nil)
		return empty
	}
	return s.cluster.View()
}

// storedWithContexts iterates over everything that is encrypted.
func (s *Secret) storedWithContexts(view Reader) iter.Seq[settinglist.Sealed] {
	if s.cluster == nil {
		return keysAnd(view, nil)
	}
	return keysAnd(view, s.cluster.Sealed)
}

// unsettled is storedWithContexts for the checks that run regularly. It may omit the values that need no
// attention: the active secret is in a file and decrypts them, and they are not stolen.
func (s *Secret) unsettled(view Reader, set secretSet, t thefts) iter.Seq[settinglist.Sealed] {
	if s.listUnsettled == nil || len(set.inFiles) == 0 {
		return s.storedWithContexts(view)
	}
	active := set.inFiles.find(fingerprintText(set.active(SecretChoiceOf(view))))
	if active == nil {
		return s.storedWithContexts(view)
	}

	isSettled := func(sealed settinglist.Sealed) bool {
		_, isStolen := t.identify(set.known, sealed)
		return !isStolen && opens(active, sealed)
	}
	basis := fmt.Sprint(fingerprintText(active), t.secrets, t.keys)
	return keysAnd(view, s.listUnsettled(basis, isSettled))
}

// keysAnd iterates over the TSIG keys, and then over the others, which may be nil.
func keysAnd(view Reader, others iter.Seq[settinglist.Sealed]) iter.Seq[settinglist.Sealed] {
	return func(yield func(settinglist.Sealed) bool) {
		for slot, k := range keyList.All(view) {
			s := k.value()
			s.Setting = keyList.Setting(slot)
			if !yield(s) {
				return
			}
		}
		if others != nil {
			others(yield)
		}
	}
}

// stored omits the security contexts, whose loss does no lasting harm.
func (s *Secret) stored(view Reader) iter.Seq[settinglist.Sealed] {
	return func(yield func(settinglist.Sealed) bool) {
		s.storedWithContexts(view)(func(sealed settinglist.Sealed) bool { return sealed.Context != "" || yield(sealed) })
	}
}

// anyStored reports whether an encrypted value matches.
func (s *Secret) anyStored(view Reader, matches func(settinglist.Sealed) bool) bool {
	for sealed := range s.stored(view) {
		if matches(sealed) {
			return true
		}
	}
	return false
}

func (s *Secret) isNeeded(view Reader) bool {
	return s.anyStored(view, func(settinglist.Sealed) bool { return true })
}

func (s *Secret) opensAny(view Reader, secret []byte) bool {
	return s.anyStored(view, func(sealed settinglist.Sealed) bool { return opens(secret, sealed) })
}

func opens(secret []byte, s settinglist.Sealed) bool {
	_, err := unseal(secret, s.AdditionalData, s.Ciphertext)
	return err == nil
}

// isOfCluster reports whether secret may encrypt further values in a cluster that has some. One
// match is enough, since a restore can add keys of another cluster. After an adoption it is not,
// because the keys of the former secret remain.
func (s *Secret) isOfCluster(view Reader, secret []byte) bool {
	choice := SecretChoiceOf(view)
	id := fingerprintText(secret)

	switch {
	case choice.Current == "":
		return s.opensAny(view, secret)
	case choice.Current == id:
		return true
	case choice.IsSwitched, choice.HasReplaced(id):
		return false
	}
	return !s.anyStored(view, func(sealed settinglist.Sealed) bool { return !opens(secret, sealed) })
}

// forSealing returns the secret for new ciphertexts. An error wraps ErrNoSecret.
func (s *Secret) forSealing(view Reader) ([]byte, error) {
	set, err := s.reload()
	known := set.known
	if choice := SecretChoiceOf(view); choice.IsSwitched {
		if current := known.find(choice.Current); current != nil {
			return current, nil
		}
		return nil, s.missingSecretError(choice.Current)
	}
	isNeeded := s.isNeeded(view)
	switch {
	case err != nil && isNeeded:
		return nil, fmt.Errorf("%w; %s", err, s.copyHint())
	case err != nil:
		return nil, fmt.Errorf("%w; run `eider key init-secret` and copy the file to all nodes", err)
	case !isNeeded:
		return known[0], s.checkMajority(known[0])
	}
	for _, secret := range known {
		if s.isOfCluster(view, secret) {
			return secret, nil
		}
	}
	return nil, s.wrongSecretError()
}

// checkMajority keeps a node with a wrong file from encrypting the first key of a cluster.
func (s *Secret) checkMajority(secret []byte) error {
	if s.cluster == nil {
		return nil
	}
	if common := s.cluster.Majority(); common != "" && common != fingerprintText(secret) {
		return fmt.Errorf("%w: most nodes have another secret; copy their secret_file to %s", ErrNoSecret, s.path)
	}
	return nil
}

func (s *Secret) wrongSecretError() error {
	return fmt.Errorf("%w: the keys of the cluster are %w; %s; if the file is lost everywhere, run `eider key adopt-secret`",
		ErrNoSecret, errOtherSecret, s.copyHint())
}

func (s *Secret) missingSecretError(id string) error {
	return fmt.Errorf("%w: it lacks the secret %s of the cluster; copy that file from another node to %s.%[2]s", ErrNoSecret, id, s.path)
}

// maxLabels is the maximum length of SecretState.Labels.
const maxLabels = 5

// SecretState describes the stored keys that a node could not decrypt after its next start.
type SecretState struct {
	Unusable   int      `json:"unusable,omitempty"`   // number of these keys
	Remembered int      `json:"remembered,omitempty"` // number of those that a secret in its memory still decrypts
	Labels     []string `json:"labels,omitempty"`     // of the first ones
	FileError  string   `json:"file_error,omitempty"` // why it cannot use the file at all
	IsAdopted  bool     `json:"adopted,omitempty"`    // the file has replaced a lost one
	IsPartial  bool     `json:"partial,omitempty"`    // the file decrypts other keys, so no file can decrypt all
	Missing    string   `json:"missing,omitempty"`    // the secret to which the cluster has switched, if no file has it
}

// Check reads the file, and compares it with everything that is encrypted.
func (s *Secret) Check() (state SecretState) {
	set, err := s.readAsAtStart()
	view := s.view()
	defer view.Close()

	choice := SecretChoiceOf(view)
	if choice.IsSwitched && set.inFiles.find(choice.Current) == nil {
		state.Missing = choice.Current
	}

	hasClusterSecret := slices.ContainsFunc(set.inFiles, func(secret []byte) bool { return s.isOfCluster(view, secret) })
	for sealed := range s.unsettled(view, set, readThefts(view)) {
		if sealed.Context != "" { // see stored
			continue
		}
		switch at := set.known.indexFor(sealed); {
		case at >= 0 && at < len(set.inFiles):
			continue
		case at >= 0:
			state.Remembered++
		case sealed.IsDeleted && hasClusterSecret: // an operator could neither replace nor remove it
			continue
		}

		state.Unusable++
		if len(state.Labels) < maxLabels {
			state.Labels = append(state.Labels, sealed.Label)
		}
	}

	switch {
	case state.Unusable == 0:
	case err != nil:
		state.FileError = err.Error()
	default:
		active := set.active(choice)
		state.IsAdopted = choice.hasAdopted(active)
		state.IsPartial = state.Missing == "" && s.opensAny(view, active)
	}
	return state
}

// Export returns the content for a secret file that decrypts stored keys. If several secrets do, it
// prefers one that is no longer in the file.
func (s *Secret) Export() (string, error) {
	set, err := s.reload()
	if err != nil {
		return "", err
	}
	view := s.view()
	defer view.Close()
	for _, secret := range set.known[max(1, len(set.inFiles)):] {
		if s.opensAny(view, secret) {
			return hex.EncodeToString(secret), nil
		}
	}
	secret, err := s.forSealing(view)
	if err != nil {
		return "", err
	}
	return hex.EncodeToString(secret), nil
}

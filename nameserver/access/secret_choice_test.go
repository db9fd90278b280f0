package access

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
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
	require.NoError(t, err)
	require.NoError(t, r.putKey("k.", secret, false))
	return r
}

func (r replacement) restart() {
	r.Secret = NewClusterSecret(r.Secret.path,
		SecretCluster{
			View:   func() settinglist.View { return r.View() },
			Sealed: slices.Values([]settinglist.Sealed{}), Majority: func() string { return "" },
		})
}

// want requires an error with this text, or no error if it is empty.
func (r replacement) want(text string, err error) {
	r.t.Helper()
	if text == "" {
		require.NoError(r.t, err)
	} else {
		require.ErrorContains(r.t, err, text)
	}
}

func (r replacement) putKey(name string, text []byte, replace bool) error {
	algorithm, minMAC, _ := tsig.ParseAlgorithm("hmac-sha256")
	store := r.AddKey
	if replace {
		store = r.ReplaceKey
	}
	_, err := store(r.t.Context(), &tsig.Key{Name: record.MustName(name), Algorithm: algorithm, MinMAC: minMAC, Secret: text})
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
	require.NoError(r.t, err)
	require.Equal(r.t, text, k.Secret)
	require.Equal(r.t, strings.Join(needs, ","), r.Secret.NeededIDs())
}

func TestNewSecretFileSwitchesNothing(t *testing.T) {
	r := startReplacement(t)

	r.store.Apply(r.plan()...)

	r.wantKey(secret, r.oldID)
	assert.ErrorContains(t, r.retire(nil), "no previous secret")
	assert.ErrorContains(t, r.switchTo("typo"), "no file with the secret")
}

func TestRetirementFollowsReencryptionAndIsFinal(t *testing.T) {
	r := startReplacement(t)
	require.NoError(t, r.switchTo(r.newID))
	require.NoError(t, r.putKey("later.", secret, false))
	require.ErrorContains(t, r.putKey("k.", secret, false), "exists")
	r.wantKey(secret, r.oldID, r.newID)
	require.ErrorContains(t, r.retire(nil), "still need")

	r.store.Apply(r.plan()...)
	require.NoError(t, r.retire(nil))
	require.ErrorContains(t, r.switchTo(r.oldID), "is retired")

	require.NoError(t, os.Remove(r.Secret.path))
	r.restart()
	r.wantKey(secret, r.newID)
}

func TestConcurrentChangeWinsOverReencryption(t *testing.T) {
	r := startReplacement(t)
	require.NoError(t, r.switchTo(r.newID))
	outdated := r.plan()

	other := bytes.Repeat([]byte{7}, len(secret))
	require.NoError(t, r.putKey("k.", other, true))
	r.store.Apply(outdated...)

	r.wantKey(other, r.newID)
}

func TestSwitchBackVoidsThePlanOfAFormerLeader(t *testing.T) {
	r := startReplacement(t)
	require.NoError(t, r.switchTo(r.newID))
	outdated := r.plan()

	require.NoError(t, r.switchTo(r.oldID))
	r.store.Apply(outdated...)

	r.wantKey(secret, r.oldID)
}

func TestOldSecretStaysOutOfUseWithoutTheNewFile(t *testing.T) {
	r := startReplacement(t)
	require.NoError(t, r.switchTo(r.newID))

	require.NoError(t, os.Remove(r.newFile))
	r.store.Apply(r.plan()...)
	r.restart()

	r.wantKey(secret, r.oldID)
	missing := r.Secret.Check().Missing
	require.NotEmpty(t, missing)
	assert.ErrorContains(t, r.putKey("later.", secret, false), missing)

	_, err := r.Secret.Derive("sessions")
	assert.ErrorContains(t, err, r.newID)

	_, err = r.AdoptSecret(t.Context())
	assert.ErrorContains(t, err, "was replaced")
}

func TestUndecryptableValueStaysUntilItsFileReturns(t *testing.T) {
	r := startReplacement(t)
	require.NoError(t, r.switchTo(r.newID))
	require.NoError(t, os.Rename(r.Secret.path, r.Secret.path+"~"))
	r.restart()
	r.store.Apply(r.plan()...)
	assert.Equal(t, []string{"TSIG key k."}, r.Secret.Inventory().Undecryptable)

	require.ErrorContains(t, r.retire(errors.New("elsewhere")), "elsewhere")
	require.NoError(t, r.retire(nil))

	_, _, err := AddSecretFile(r.Secret.path, r.Secret.path+"~")
	require.NoError(t, err)
	r.store.Apply(r.plan()...)
	r.wantKey(secret, r.newID)
}

func TestDerivedKeysChangeWithTheSwitch(t *testing.T) {
	r := startReplacement(t)

	for _, path := range []string{r.Secret.path, r.newFile} {
		got, _ := r.Secret.Derive("sessions")
		want, err := NewSecret(path).Derive("sessions")
		require.NoError(t, err)
		assert.Equal(t, want, got, "not derived from %s", path)

		require.NoError(t, r.switchTo(r.newID))
	}
}

package access

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// rekeyAfterTheft switches to the new secret as a rekey does, and re-encrypts the keys.
func (r replacement) rekeyAfterTheft(id string) {
	r.t.Helper()
	r.want("", r.RecordStolenSecrets(r.t.Context(), id, nil))
	r.want("", r.switchTo(id))
	r.store.Apply(r.plan()...)
	r.want("", r.retire(nil))
}

// wantStolen checks the names of the stolen TSIG keys, and returns the keys.
func (r replacement) wantStolen(names ...string) []StolenKey {
	r.t.Helper()
	stolen, err := r.Secret.StolenKeys()
	r.want("", err)

	var got []string
	for _, key := range stolen.Keys {
		got = append(got, strings.TrimPrefix(key.Label, "TSIG key "))
	}
	if count, _ := r.Secret.CountStolenKeys(); !slices.Equal(got, names) || count != len(names) {
		r.t.Fatalf("the stolen keys are %q, and their number is %d; want %q", got, count, names)
	}
	return stolen.Keys
}

func TestStolenKeysCountUntilReplacedOrAccepted(t *testing.T) {
	other := bytes.Repeat([]byte{7}, len(secret))
	for rule, run := range map[string]func(r replacement){
		"a planned replacement reports nothing": func(r replacement) {
			r.want("", r.switchTo(r.newID))
			r.store.Apply(r.plan()...)
			r.wantStolen()
		},
		"a key is stolen until it is rotated, and again under any name": func(r replacement) {
			r.rekeyAfterTheft(r.newID)
			r.wantKey(secret, r.newID)
			r.wantStolen("k.")
			r.want("", r.putKey("k.", other, true))
			r.wantStolen()
			r.want("", r.putKey("copy.", secret, false))
			r.wantStolen("copy.")
		},
		"a restore brings back a key that was replaced before the theft": func(r replacement) {
			before := r.View()
			defer before.Close()
			r.want("", r.putKey("k.", other, true))
			r.rekeyAfterTheft(r.newID)
			r.want("", r.putKey("k.", bytes.Repeat([]byte{8}, len(secret)), true))
			r.wantStolen()

			plan, err := PlanRestore(r.View(), before, RestoreOptions{Exact: true})
			r.want("", err)
			r.store.Apply(plan.Changes...)
			r.wantStolen("k.")
			r.store.Apply(r.plan()...)
			r.wantKey(secret, r.newID)
			r.wantStolen("k.")
		},
		"an acceptance covers one key, until the next theft": func(r replacement) {
			r.want("", r.putKey("l.", other, false))
			r.rekeyAfterTheft(r.newID)
			_, err := r.AcceptStolenKeys(r.t.Context(), []string{"typo"})
			r.want("not found", err)
			_, err = r.AcceptStolenKeys(r.t.Context(), []string{r.wantStolen("k.", "l.")[0].ID})
			r.want("", err)
			r.rekeyAfterTheft(r.newID) // a repeated finish
			r.wantStolen("l.")

			_, third, err := AddSecretFile(r.Secret.path, "")
			r.want("", err)
			r.rekeyAfterTheft(third)
			r.wantStolen("k.", "l.")
		},
		"a key of a zone is gone after its rollover, or with its zone": func(r replacement) {
			ciphertext, err := r.Secret.Seal(nil, other)
			r.want("", err)
			r.want("", r.RecordStolenSecrets(r.t.Context(), r.newID, nil))
			r.Secret.cluster.Sealed = slices.Values([]settinglist.Sealed{
				{Label: "used", Ciphertext: ciphertext, Zone: record.Root, IsUnused: func() bool { return false }},
				{Label: "unused", Ciphertext: ciphertext, Zone: record.Root, IsUnused: func() bool { return true }},
				{Label: "deleted", Ciphertext: ciphertext, Zone: record.Root, IsDeleted: true},
			})
			r.wantStolen("k.", "used")
		},
		"a TSIG key names the command that replaces it": func(r replacement) {
			r.rekeyAfterTheft(r.newID)
			if got := r.wantStolen("k.")[0].Replacement; !strings.HasPrefix(got, "eider key rotate k.") {
				r.t.Errorf("the command is %q", got)
			}
		},
		"nothing is accepted under a stolen secret": func(r replacement) {
			r.want("", r.RecordStolenSecrets(r.t.Context(), r.newID, nil))
			_, err := r.AcceptStolenKeys(r.t.Context(), nil)
			r.want("still uses a stolen secret", err)
		},
	} {
		t.Run(rule, func(t *testing.T) { run(startReplacement(t)) })
	}
}

func TestManyStolenKeysFitIntoSettingsAndEntries(t *testing.T) {
	f := newFixture(t)
	ids := make([]fingerprintID, 3*fingerprintsPerChange+1)
	for i := range ids {
		binary.BigEndian.PutUint64(ids[i][:], uint64(i))
	}

	for _, some := range [][]fingerprintID{ids[:1], ids} {
		for _, change := range readThefts(f.View()).planRecord(f.View(), some) {
			size := 0
			for _, op := range change.Ops {
				size += len(op.Data[0])
			}
			if res := f.store.Apply(change)[0]; res.Status != record.OK || size > record.MaxEntry*3/4 {
				t.Fatalf("a change of %d bytes has the result %v", size, res)
			}
		}
	}

	if got := len(readThefts(f.View()).keys); got != len(ids) {
		t.Errorf("%d keys are recorded, want %d", got, len(ids))
	}
}

func TestNewClusterFollowsSecretRecord(t *testing.T) {
	r := startReplacement(t)
	r.want("", WriteSecretRecord(r.Secret.path, SecretChoice{Current: r.newID, Retired: []string{r.oldID}}))

	got, _ := r.Secret.Derive("sessions")
	if want, err := NewSecret(r.newFile).Derive("sessions"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("before the cluster has a choice, sessions do not use the recorded secret: %v", err)
	}

	_, err := r.FollowSecretRecord(t.Context())
	r.want("", err)
	r.want("is retired", r.switchTo(r.oldID))
}

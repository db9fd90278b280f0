package declared

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// settings is a state of a cluster.
type settings map[record.Setting][]byte

func (s settings) Setting(id record.Setting) []byte { return s[id] }

func (s settings) apply(t *testing.T, change record.Change, err error) {
	require.NoError(t, err)
	for _, op := range change.Ops {
		s[op.Type] = op.SettingValue()
	}
}

func TestListHasRoomForAllObjects(t *testing.T) {
	state := settings{}
	list := Read(state)
	for i := range record.MaxDeclared {
		id := objectID{client.KindView, fmt.Sprint(i)}
		list.put(entry{Kind: id.kind, Name: id.name, Owner: "git", id: id})
		change, err := list.Change()
		state.apply(t, change, err)
	}

	assert.Equal(t, 2*record.MaxCredentials+record.MaxViews+3552, record.MaxDeclared)
	assert.Len(t, Read(state).entries, record.MaxDeclared)
	for id := range state {
		if id != record.SettingDeclarations {
			require.Same(t, &entryList.Kind, settinglist.KindOf(id), "setting %#x", uint16(id))
		}
	}
}

func TestStepOfASyncFormatsNoRulesOfOtherKeys(t *testing.T) {
	ruleOf := func(i int) access.Rule {
		name := record.MustName(fmt.Sprintf("k%d.test.", i))
		return access.Rule{Zone: name, Key: name, Allow: access.Update}
	}
	allocationsWith := func(rules int) float64 {
		state := settings{}
		kind := settinglist.KindOf(record.SettingRules)
		edit := kind.Edit(state)
		for i := range rules {
			value, err := json.Marshal(ruleOf(i))
			require.NoError(t, err)
			edit.Write(kind.Setting(i), value)
		}
		edit.SetUsed(kind, rules)
		change, err := edit.Change()
		state.apply(t, change, err)

		return testing.AllocsPerRun(10, func() {
			added, _, err := Read(state).DeclareRules("git", []access.Rule{ruleOf(0), ruleOf(rules)})
			require.NoError(t, err)
			require.Len(t, added, 1, "the first rule exists")
		})
	}

	assert.Less(t, allocationsWith(300), 1.5*allocationsWith(30))
}

func sampleKey(version int) *tsig.Key {
	return &tsig.Key{Name: record.MustName("k."), Algorithm: tsig.SHA256, MinMAC: 32, Secret: fmt.Append(nil, "secret ", version)}
}

// keysWith returns the list of a state in which the sample key has a value, or is missing if that is nil.
func keysWith(state settings, key *tsig.Key) *Keys {
	keys := &Keys{List: Read(state), stored: map[string]*tsig.Key{}}
	if key != nil {
		keys.stored[key.Name.String()] = key
	}
	return keys
}

func stateWithDeclaredKey(t *testing.T) settings {
	state := settings{}
	keys := keysWith(state, nil)
	_, err := keys.Declare("git", sampleKey(0))
	require.NoError(t, err)

	change, err := keys.Change()
	state.apply(t, change, err)
	return state
}

func TestEntryKeepsTheLast16WithdrawnSecrets(t *testing.T) {
	state := stateWithDeclaredKey(t)

	for version := range maxWithdrawn + 1 {
		change, err := WithdrawSecret(state, sampleKey(version))
		state.apply(t, change, err)
	}

	for version := range maxWithdrawn + 1 {
		_, conflict := keysWith(state, nil).Compare("git", sampleKey(version))
		assert.Equal(t, version > 0, conflict != nil, "secret %d", version)
	}
}

func TestSecretIsWithdrawnIfAnOlderNodeHasChangedItsKey(t *testing.T) {
	for name, stored := range map[string]*tsig.Key{"rotated": sampleKey(1), "removed": nil} {
		_, conflict := keysWith(stateWithDeclaredKey(t), stored).Compare("git", sampleKey(0))

		assert.ErrorContains(t, conflict, "rotated or removed by hand", name)
	}
}

package access

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestMachineNamedWPADCannotRegisterItself(t *testing.T) {
	zone := record.MustName("example.com.")
	wpad := record.MustName("wpad.example.com.")
	machine := Client{Principal: Principal("WPAD$@EXAMPLE.COM").Canonical()}
	rules := new(ruleSet)
	rules.add(&Rule{Zone: zone, Realm: "EXAMPLE.COM", Allow: Update, Match: MatchSelf})
	s := &Snapshot{rules: map[record.Name]*ruleSet{zone: rules}}
	require.True(t, s.Allows(machine, Update, zone, wpad, record.TypeA))

	assert.True(t, s.ProtectsName(machine, zone, wpad, record.TypeA))

	rules.add(&Rule{Zone: zone, Principal: machine.Principal, Allow: Update, Match: MatchExact, Name: wpad})
	assert.False(t, s.ProtectsName(machine, zone, wpad, record.TypeA), "with a rule for the name")
}

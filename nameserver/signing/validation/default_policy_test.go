package validation

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// settingValues are the settings of any zone.
type settingValues map[record.ZoneSetting]string

func (s settingValues) ZoneSetting(_ record.Name, n record.ZoneSetting) []byte {
	if value, ok := s[n]; ok {
		return []byte(value)
	}
	return nil
}

func TestKnownDSPreventsRemovalOfKeys(t *testing.T) {
	const verified = `{"ds":"matches"}`
	for _, tt := range []struct {
		name     string
		settings settingValues
		state    state
		want     string
	}{
		{name: "nothing is known"},
		{name: "a lookup has found a DS", state: state{DS: [][]byte{{1}}, DSAt: 1}, want: "the parent zone has a DS"},
		{name: "a verification has found a DS", settings: settingValues{record.ZoneDelegation: verified}, want: "eider zone delegation"},
		{name: "a verification has found none", settings: settingValues{record.ZoneDelegation: `{"ds":"missing"}`}},
		{name: "a lookup overrides a verification", settings: settingValues{record.ZoneDelegation: verified}, state: state{DSAt: 1}},
		{name: "so does parent=off", settings: settingValues{record.ZoneDelegation: verified, record.ZoneParent: "off"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			problem := judgeRemovalOfKeys(tt.settings, record.MustName("signed.test."), &tt.state)

			assert.Equal(t, tt.want == "", problem == "", problem)
			assert.Contains(t, problem, tt.want)
		})
	}
}

func TestChangeOfUnsignedZoneIsPassedOnWithoutAllocation(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns h 1 60 60 600 60\n@ NS ns\n")
	change := record.Change{Ops: storetest.Add(t, "www.z.test. 60 A 192.0.2.1")}
	view := s.View()

	allocations := testing.AllocsPerRun(100, func() {
		finder := zoneFinder{view: view, noPolicies: true}
		finder.addChange(&change)
		if finder.apexes != nil { // an assertion would allocate
			t.Error("the change concerns a zone to validate")
		}
	})

	assert.Zero(t, allocations)
}

package nodecerts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

type settings map[record.Setting][]byte

func (s settings) Setting(id record.Setting) []byte { return s[id] }

func (s settings) apply(c record.Change, err error) error {
	for _, op := range c.Ops {
		s[op.Type] = op.Data[0]
	}
	return err
}

// String lists the IDs, with * for a certificate in use and ! for a revoked one.
func (s settings) String() string {
	var words []string
	for _, c := range All(s) {
		words = append(words, c.ID+map[bool]string{true: "*"}[c.InUse]+map[bool]string{true: "!"}[c.IsRevoked()])
	}
	return strings.Join(words, " ")
}

// certificates parses the format of String. The first letter of an ID is its node.
func certificates(text string) (all []NodeCertificate) {
	for word := range strings.FieldsSeq(text) {
		id := strings.TrimRight(word, "*!")
		c := NodeCertificate{ID: id, Node: id[:1], Serial: id, Expires: now.AddDate(100, 0, 0), InUse: strings.HasSuffix(word, "*")}
		if strings.HasSuffix(word, "!") {
			c.Revoked = now
		}
		all = append(all, c)
	}
	return all
}

func stateWith(all []NodeCertificate) settings {
	s := settings{record.SettingLevel: {0, record.Level9}}
	e := newEditor(s, now)
	for _, c := range all {
		e.put(c)
	}
	s.apply(e.Change())
	return s
}

func TestRecordKeepsEveryCertificate(t *testing.T) {
	for _, tt := range []struct {
		name, before, seen string
		members            Members
		want               string
	}{
		{"renewal", "a1*", "a2", Members{"a": "a2"}, "a1 a2*"},
		{"return to an earlier one", "a1 a2*", "", Members{"a": "a1"}, "a1* a2"},
		{"unreachable", "a1 a2*", "", Members{"a": ""}, "a1 a2*"},
		{"removed", "a1*", "", nil, "a1"},
		{"not admitted", "", "a1", nil, "a1"},
		{"revoked", "a1!", "a1", nil, "a1!"},
	} {
		s := stateWith(certificates(tt.before))
		err := s.apply(Record(s, certificates(tt.seen), tt.members, now))
		require.NoError(t, err, tt.name)
		assert.Equal(t, tt.want, s.String(), tt.name)
	}
}

func TestCertificateOfMemberIsNotRevoked(t *testing.T) {
	tests := []struct {
		name, before, selected string
		members                Members
		want                   string // empty: refused
	}{
		{name: "in use", before: "a1 a2*", selected: "a1 a2", members: Members{"a": "a2"}, want: ""},
		{name: "unreachable", before: "a1*", selected: "a1", members: Members{"a": ""}, want: ""},
		{name: "never reported", before: "", selected: "a1", members: Members{"a": ""}, want: ""},
		{name: "in use, not yet recorded", before: "a1*", selected: "a2", members: Members{"a": "a2"}, want: ""},
		{name: "just replaced", before: "a1*", selected: "a1", members: Members{"a": "a2"}, want: "a1!"},
		{name: "earlier one of an unreachable member", before: "a1 a2*", selected: "a1", members: Members{"a": ""}, want: "a1! a2*"},
		{name: "just removed", before: "a1 a2* b1*", selected: "a1 a2", members: Members{"b": "b1"}, want: "a1! a2! b1*"},
		{name: "never used", before: "", selected: "a1", want: "a1!"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := stateWith(certificates(tt.before))

			err := s.apply(Revoke(s, certificates(tt.selected), tt.members, now, "root"))

			if tt.want == "" {
				assert.Error(t, err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want, s.String())
		})
	}
}

func TestRestoreNeitherRevivesNorLocksOut(t *testing.T) {
	s := stateWith(certificates("a1! b1* c1 f1*"))
	plan := list.Kind.PlanRestore(s, stateWith(certificates("a1* b1! c1! d1* e1! f1")), false)
	s.apply(plan.Changes[0], nil)
	want := "a1! b1* c1! d1 e1! f1*"
	assert.Equal(t, want, s.String())
	assert.Len(t, plan.Warnings, 1)
}

func TestFullListKeepsRevocationsUntilTheyExpire(t *testing.T) {
	all := certificates("a1* a2! a3 a4! a5")
	all[3].Expires = now.Add(-time.Hour)
	all[4].NotBefore = now
	for i := len(all); i < list.Limit; i++ {
		all = append(all, certificates(fmt.Sprintf("z%d!", i))...)
	}
	s := stateWith(all)
	for _, step := range [][2]string{{"b1", "a1* a2! a3 a5 b1 z"}, {"c1", "a1* a2! a5 b1 c1 z"}} {
		err := s.apply(Record(s, certificates(step[0]), Members{"a": "a1"}, now))
		assert.NoError(t, err)
		assert.True(t, strings.HasPrefix(s.String(), step[1]), "got %.40s, want %s", s, step[1])
	}
}

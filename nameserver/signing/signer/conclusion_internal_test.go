package signer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/signing/parent"
)

func TestConclusionIsTheMostImportantFact(t *testing.T) {
	now := time.Unix(1000, 0)
	seen := Key{Tag: 1, KSK: true, IsPublished: true, IsDSRequested: true, AtParent: true}
	leaving := Key{Tag: 1, KSK: true, IsPublished: true, Leaves: true, AtParent: true}
	requested := Key{Tag: 2, KSK: true, IsPublished: true, IsDSRequested: true}

	tests := []struct {
		rule    string
		status  Status
		want    string
		awaited []uint16
	}{
		{rule: "the parent has the requested record", status: Status{ParentDS: parent.DSMatches, Keys: []Key{seen}}, want: "matches"},
		{
			rule:   "the record of a leaving key is no match",
			status: Status{ParentDS: parent.DSMatches, Keys: []Key{leaving, requested}}, want: "awaited", awaited: []uint16{2},
		},
		{rule: "a wrong record comes first", status: Status{ParentDS: parent.DSWrong, Keys: []Key{leaving, requested}}, want: "wrong"},
		{rule: "the first record is missing", status: Status{ParentDS: parent.DSMissing, Keys: []Key{requested}}, want: "missing"},
		{rule: "expired signatures", status: Status{ParentDS: parent.DSMatches, Bogus: true, Expires: now.Add(-1)}, want: "expired"},
		{rule: "other servers", status: Status{ParentDS: parent.DSMatches, Withheld: WithheldElsewhere}, want: "elsewhere"},
		{rule: "an unsigned ancestor", status: Status{ParentDS: parent.DSMatches, UnsignedParent: "test."}, want: "unsigned_parent"},
		{rule: "a confirmation is no check", status: Status{Secure: true, Keys: []Key{requested}}, want: "confirmed"},
		{rule: "nothing is known", status: Status{Keys: []Key{requested}}, want: "unchecked"},
	}
	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			tt.status.State = StateSigned

			got, awaited := tt.status.Conclude(now)

			assert.Equal(t, tt.want, got)
			assert.Equal(t, tt.awaited, awaited)
		})
	}
}

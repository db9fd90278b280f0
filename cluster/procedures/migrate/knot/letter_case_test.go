package knot

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func TestOnlyEnumerationsIgnoreCase(t *testing.T) {
	acl := item{lines: []line{{key: "action", values: []string{"Transfer"}}, {key: "remote", values: []string{"Backup"}}}}

	assert.Equal(t, "transfer", acl.last("action"))
	assert.Equal(t, "Backup", acl.last("remote"))
}

func TestJournalMatchesATargetInAnyCase(t *testing.T) {
	alias := func(target string) zonefile.RR {
		return zonefile.RR{Name: record.MustName("www.test"), Type: record.TypeCNAME, Data: []byte(record.MustName(target))}
	}

	assert.Equal(t, recordKey(alias("old.test")), recordKey(alias("Old.Test")))
}

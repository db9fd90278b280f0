package signer

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestRemoveDeleted(t *testing.T) {
	stays := record.MustName("a.test.")
	deleted := record.MustName("b.test.")
	byZone := map[record.Name]string{stays: "", deleted: "an error"}
	removeDeleted(byZone, map[record.Name]bool{stays: true})
	if _, kept := byZone[stays]; len(byZone) != 1 || !kept {
		t.Errorf("remaining: %v", byZone)
	}
}

package client

import (
	"fmt"
	"strings"

	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// CatalogCopies compares a catalog of the cluster with the copies that its NOTIFY targets have.
type CatalogCopies struct {
	IsHeld bool          `json:"held"` // a restore holds the catalog back from all secondaries
	Copies []CatalogCopy `json:"copies"`
}

// CatalogCopy is the copy of a catalog at a secondary. Without Serial and Error, the secondary has none.
type CatalogCopy struct {
	Secondary string   `json:"secondary"` // in the format of the setting notify
	Serial    *uint32  `json:"serial,omitempty"`
	Error     string   `json:"error,omitempty"` // why its members are unknown
	Extra     []string `json:"extra,omitempty"` // its members that the catalog lacks
	// IsForeign means that the copy is no version of this cluster, which therefore does not replace it.
	IsForeign bool `json:"is_foreign,omitempty"`
}

// Advice describes the zones that the secondary may delete, and how to save them. It names at most limit of them.
func (c CatalogCopy) Advice(limit int) string {
	address, key, hasKey := strings.Cut(c.Secondary, "%")
	fetch := func(zone string) string {
		if hasKey {
			return suggest.Command("eider zone load %v --from-primary=%v --key=%v", zone, address, key)
		}
		return suggest.Command("eider zone load %v --from-primary=%v", zone, address)
	}

	switch {
	case c.Error != "":
		version := "its catalog"
		if c.Serial != nil {
			version = fmt.Sprintf("serial %d of its catalog", *c.Serial)
		}
		return fmt.Sprintf("secondary %s does not show %s (%s); compare its zone files with `eider zone list`, "+
			"and load each missing zone from its file, or with `%s`", c.Secondary, version, c.Error, fetch("ZONE"))
	case len(c.Extra) == 0:
		return fmt.Sprintf("secondary %s has no zone that the catalog lacks", c.Secondary)
	}

	names := strings.Join(c.Extra[:min(len(c.Extra), limit)], " ")
	if len(c.Extra) > limit {
		names += " and others"
	}
	return fmt.Sprintf("secondary %s has %s that the catalog lacks: %s; save each that the cluster lacks, as with `%s`",
		c.Secondary, phrase.Count(len(c.Extra), "zone"), names, fetch(c.Extra[0]))
}

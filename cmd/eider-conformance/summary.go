package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cmd/eider-conformance/peer"
)

// summary is the result of a run.
type summary struct {
	Seed        uint64         `json:"seed"`
	Peers       []string       `json:"peers"`
	Missing     []string       `json:"missing,omitempty"`
	Zones       int            `json:"zones"`
	Signed      int            `json:"signed"`   // zones signed by Eider
	Changed     int            `json:"changed"`  // of those, changed after signing
	Unsigned    int            `json:"unsigned"` // zones that Eider refused to sign
	Faults      int            `json:"faults"`   // signed zones with a defect
	Questions   int            `json:"questions"`
	Hostile     int            `json:"hostile"`
	Alike       int            `json:"alike"`       // same response as all peers
	Some        int            `json:"alike_some"`  // same as some peers
	Explained   int            `json:"explained"`   // same as none, but rules explain all differences
	Skipped     int            `json:"skipped"`     // nothing to compare
	Unexplained int            `json:"unexplained"` // includes hostile packets
	NotLoaded   map[string]int `json:"families_not_loaded"`
	Deaths      map[string]int `json:"deaths"` // peer crashes caused by queries
	Classes     map[string]int `json:"classes"`
	Seconds     float64        `json:"seconds"`
}

func newSummary(o options, kinds []peer.Kind, missing []string) *summary {
	s := &summary{
		Seed:      o.seed,
		Missing:   missing,
		NotLoaded: make(map[string]int),
		Deaths:    make(map[string]int),
		Classes:   make(map[string]int),
	}
	for _, k := range kinds {
		s.Peers = append(s.Peers, k.Name)
	}
	return s
}

// name returns the name of the i-th server. Eider follows the peers.
func (s *summary) name(i int) string {
	if i < len(s.Peers) {
		return s.Peers[i]
	}
	return "eider"
}

func (s *summary) add(v verdict) {
	s.Questions++
	switch {
	case v.unexplained():
		s.Unexplained++
	case v.skipped != "" || len(v.matching)+len(v.differing) == 0:
		s.Skipped++
	case len(v.differing) == 0:
		s.Alike++
	case len(v.matching) > 0:
		s.Some++
	default:
		s.Explained++
	}
	s.Classes[s.class(v)]++
}

func (s *summary) class(v verdict) string {
	class := v.class()
	switch {
	case v.unexplained():
		return "UNEXPLAINED " + class
	case len(v.matching) > 0 && len(v.differing) > 0:
		return fmt.Sprintf("matches %v; %s", v.matching, class)
	default:
		return class
	}
}

func (s *summary) print(w io.Writer) {
	fmt.Fprintf(w, "seed %d, %d zones, %d queries, %d hostile packets, compared with %v, in %.0f s\n",
		s.Seed, s.Zones, s.Questions, s.Hostile, s.Peers, s.Seconds)
	fmt.Fprintf(w, "zones signed by Eider: %d, %d of them changed afterwards; refused: %d; wrong: %d\n",
		s.Signed, s.Changed, s.Unsigned, s.Faults)
	for _, m := range s.Missing {
		fmt.Fprintf(w, "not compared: %s\n", m)
	}
	for _, p := range slices.Sorted(maps.Keys(s.NotLoaded)) {
		fmt.Fprintf(w, "families not loaded by %s: %d\n", p, s.NotLoaded[p])
	}
	for _, p := range slices.Sorted(maps.Keys(s.Deaths)) {
		fmt.Fprintf(w, "%s crashed on a query and was restarted %d times\n", p, s.Deaths[p])
	}
	fmt.Fprintf(w, "match all: %d; match some: %d; explained: %d; skipped: %d; unexplained: %d\n",
		s.Alike, s.Some, s.Explained, s.Skipped, s.Unexplained)
	classes := slices.SortedFunc(maps.Keys(s.Classes), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.Classes[b], s.Classes[a]), cmp.Compare(a, b))
	})
	for _, c := range classes {
		fmt.Fprintf(w, "%8d  %s\n", s.Classes[c], c)
	}
}

package zonefile

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// CheckContent runs the checks of Check on the RRsets of a zone. It returns the messages in the
// order of sets, without duplicates.
func CheckContent(apex record.Name, sets iter.Seq[record.RRset]) (messages []string) {
	c := checker{nodes: map[record.Name]*node{}}
	c.report.Summary.Apexes = []record.Name{apex}
	for set := range sets {
		for _, data := range set.Data {
			_ = c.addRecord(RR{Owner: set.Owner, Type: set.Type, TTL: set.TTL, Data: data}) // cannot fail without emit
		}
	}
	c.checkZones()
	for _, f := range c.report.Findings {
		if !slices.Contains(messages, f.What) {
			messages = append(messages, f.What)
		}
	}
	return messages
}

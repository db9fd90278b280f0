package transfer

import (
	"iter"
	"slices"
	"sync"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// A rule with --view or --own gives a secondary other records than the default ones, under the same
// serial. Once such a rule has been replaced, the journal does not apply to the copies that it has left.

// formerRule is such a rule, with the log index of its removal or change.
type formerRule struct {
	access.Rule
	until uint64
}

// formerRules caches the former rules in the history. It is safe for concurrent use.
type formerRules struct {
	mu      sync.Mutex
	readFor *access.Snapshot // the rules that were current then
	rules   []formerRule     // newest first
}

func (f *formerRules) list(view store.Reader, current *access.Snapshot) []formerRule {
	history, ok := view.(interface {
		Events() iter.Seq[journal.Event]
	})
	if !ok {
		return nil
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.readFor == current {
		return f.rules
	}

	f.readFor = current
	f.rules = nil
	for event := range history.Events() {
		var rule access.Rule
		isRule := event.Zone == "" && event.Setting >= record.SettingRules && event.Setting < record.SettingRules+record.MaxCredentials
		if isRule && rule.UnmarshalJSON([]byte(event.Before)) == nil && rule.AltersTransfers() {
			f.rules = append(f.rules, formerRule{rule, event.Index})
		}
	}
	return f.rules
}

// mayHaveServed reports whether a former rule was in effect while a zone had a serial.
func (f *formerRules) mayHaveServed(view store.Reader, current *access.Snapshot, apex record.Name, serial uint32) bool {
	rules := f.list(view, current)
	last := slices.IndexFunc(rules, func(r formerRule) bool { return r.Zone == access.EveryZone || r.NamesZone(apex) })
	if last < 0 {
		return false
	}

	for entry := range view.Recent(apex) {
		if !record.SerialLess(serial, entry.To) {
			return entry.Index < rules[last].until
		}
	}
	return true
}

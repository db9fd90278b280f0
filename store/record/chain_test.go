package record_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// extendChain adds the entries from+1 to to. The entry at index divergent, unless that is 0,
// differs from the usual one.
func extendChain(c record.Chain, from, to, divergent uint64) record.Chain {
	for i := from + 1; i <= to; i++ {
		if open, ok := c.Begin(i); ok {
			sum := open*31 + i
			if i == divergent {
				sum++
			}
			c.Add(i, sum)
		}
	}
	return c
}

func TestChain(t *testing.T) {
	reference := extendChain(record.NewChain(0), 0, 5000, 0)
	for _, tt := range []struct {
		rule  string
		other record.Chain
		want  record.Agreement
		at    uint64
	}{
		{"equal entries agree", extendChain(record.NewChain(0), 0, 5000, 0), record.Agree, 0},
		{"a lagging chain agrees at common indexes", extendChain(record.NewChain(0), 0, 4711, 0), record.Agree, 0},
		{"a difference is detected at the end of its section", extendChain(record.NewChain(0), 0, 4711, 300), record.Differ, 512},
		{"a difference is detected at once at equal indexes", extendChain(record.NewChain(0), 0, 5000, 4999), record.Differ, 5000},
		{"an unfinished section is not compared", extendChain(record.NewChain(0), 0, 4711, 4700), record.Agree, 0},
		{"a chain that started later is compared by sections", extendChain(record.NewChain(1000), 1000, 4711, 0), record.Agree, 0},
		{"a difference after a later start is detected", extendChain(record.NewChain(1000), 1000, 4711, 3000), record.Differ, 3072},
		{"a difference before the start is not detected", extendChain(record.NewChain(1000), 1000, 5000, 1020), record.Agree, 0},
		{"not comparable before the first section ends", extendChain(record.NewChain(0), 0, 200, 0), record.NotComparable, 0},
		{"an empty chain cannot be compared", record.NewChain(0), record.NotComparable, 0},
		{"a chain too far ahead cannot be compared", extendChain(record.NewChain(0), 0, 40000, 0), record.NotComparable, 0},
		{"an old difference is detected", extendChain(record.NewChain(0), 0, 5000, 1), record.Differ, 256},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			b, _ := tt.other.AppendBinary(nil)
			other, err := record.DecodeChain(b)
			if err != nil {
				t.Fatal(err)
			}
			if got, at := reference.Compare(&other); got != tt.want || at != tt.at {
				t.Errorf("got %v at %d, want %v at %d", got, at, tt.want, tt.at)
			}
			if got, at := other.Compare(&reference); got != tt.want || at != tt.at {
				t.Errorf("reversed: got %v at %d, want %v at %d", got, at, tt.want, tt.at)
			}
			if _, err := record.DecodeChain(b[:len(b)-1]); err == nil {
				t.Error("a truncated chain was accepted")
			}
		})
	}
	late := extendChain(record.NewChain(0), 0, 40000, 0)
	diverged := extendChain(record.NewChain(0), 0, 40000, 1)
	if got, _ := late.Compare(&diverged); got != record.Differ {
		t.Errorf("a difference in a dropped section: got %v", got)
	}
}

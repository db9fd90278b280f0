package operator

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf16"
)

// WarningsHeader contains the warnings of a response as a JSON array of strings. Routes below /v1
// only send it if the request has it, too.
const WarningsHeader = "Eider-Warnings"

// hintsHeader is like WarningsHeader, for hints.
const hintsHeader = "Eider-Hints"

// maxWarningBytes is the total length from which further texts are omitted: reverse proxies refuse
// long headers.
const maxWarningBytes = 2000

// Warnings collects the warnings and hints about the changes of one request. Its methods are safe for
// concurrent use, and do nothing for nil.
type Warnings struct {
	mu              sync.Mutex
	warnings, hints []string
	size            int
	topics          map[string]Topic // by text
}

type warningsKey struct{}

// WithWarnings returns a context that collects warnings.
func WithWarnings(ctx context.Context) context.Context {
	return context.WithValue(ctx, warningsKey{}, &Warnings{})
}

// WithoutWarnings returns a context that collects none, which spares a node the search for them.
func WithoutWarnings(ctx context.Context) context.Context {
	return context.WithValue(ctx, warningsKey{}, (*Warnings)(nil))
}

// WarningsOf returns the warnings of a context, or nil if it collects none.
func WarningsOf(ctx context.Context) *Warnings {
	w, _ := ctx.Value(warningsKey{}).(*Warnings)
	return w
}

// Warn reports a consequence of a change that its author may not intend.
func Warn(ctx context.Context, text string) {
	WarningsOf(ctx).locked(func(w *Warnings) { w.add(&w.warnings, text) })
}

// Hint reports what remains to be done after a change.
func Hint(ctx context.Context, text string) {
	WarningsOf(ctx).locked(func(w *Warnings) { w.add(&w.hints, text) })
}

// Topic identifies a warning or hint for programs.
type Topic struct {
	Code string // never changes
	Zone string // that needs the action; may be empty
}

// Warn is like the function Warn, for a warning with this topic.
func (t Topic) Warn(ctx context.Context, text string) {
	t.assignTo(ctx, text)
	Warn(ctx, text)
}

// Hint is like the function Hint, for a hint with this topic.
func (t Topic) Hint(ctx context.Context, text string) {
	t.assignTo(ctx, text)
	Hint(ctx, text)
}

func (t Topic) assignTo(ctx context.Context, text string) {
	WarningsOf(ctx).locked(func(w *Warnings) {
		if w.topics == nil {
			w.topics = map[string]Topic{}
		}
		if w.size < maxWarningBytes {
			w.topics[text] = t
		}
	})
}

// TopicOf returns the topic of one of the Texts. Without a topic, its code is "other".
func (w *Warnings) TopicOf(text string) (t Topic) {
	w.locked(func(w *Warnings) { t = w.topics[text] })
	t.Code = cmp.Or(t.Code, "other")
	return t
}

func (w *Warnings) locked(do func(*Warnings)) {
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		do(w)
	}
}

func (w *Warnings) add(list *[]string, text string) {
	if w.size >= maxWarningBytes && !slices.Contains(*list, text) {
		text = "further warnings are omitted"
	}
	if !slices.Contains(*list, text) {
		*list = append(*list, text)
		w.size += len(text)
	}
}

// Texts returns the warnings and hints so far.
func (w *Warnings) Texts() (warnings, hints []string) {
	w.locked(func(w *Warnings) {
		warnings = slices.Clone(w.warnings)
		hints = slices.Clone(w.hints)
	})
	return warnings, hints
}

// WriteHeader adds the warnings and hints to the header of a response.
func (w *Warnings) WriteHeader(h http.Header) {
	w.locked(func(w *Warnings) {
		h.Set(WarningsHeader, asciiJSON(w.warnings))
		if len(w.hints) > 0 {
			h.Set(hintsHeader, asciiJSON(w.hints))
		}
	})
}

// ReadHeader adds the warnings and hints in the header of a response.
func (w *Warnings) ReadHeader(h http.Header) {
	w.locked(func(w *Warnings) {
		for name, list := range map[string]*[]string{WarningsHeader: &w.warnings, hintsHeader: &w.hints} {
			var texts []string
			if json.Unmarshal([]byte(h.Get(name)), &texts) == nil {
				*list = append(*list, texts...)
			}
		}
	})
}

// asciiJSON returns a JSON array in ASCII, since browsers read headers as Latin-1.
func asciiJSON(texts []string) string {
	encoded, _ := json.Marshal(append([]string{}, texts...)) // strings can always be encoded
	var out strings.Builder
	for _, unit := range utf16.Encode([]rune(string(encoded))) {
		if unit < unicode.MaxASCII {
			out.WriteByte(byte(unit))
		} else {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	return out.String()
}

package narration

import (
	"context"
	"log/slog"
	"slices"
	"strings"
)

// narratedMessages are the warnings about events for which a Narrator has sentences of its own.
var narratedMessages = []string{"leader lost", "node is unreachable"}

// causeKeys are the attributes that hold the cause of a log message.
var causeKeys = []string{"err", "reason", "why", "what"}

// commandPurposes introduces the attributes that hold a command.
var commandPurposes = map[string]string{
	"compare": "to compare it with the zone",
	"replace": "to serve it, and remove the records that it lacks",
	"remove":  "if you meant to replace that record",
}

// LogHandler returns a handler that prints the records of at least a level, which is a warning or
// above, in the form "warning: MESSAGE (KEY VALUE, ...): CAUSE; KEY: LONGER TEXT".
func (n *Narrator) LogHandler(level slog.Level) slog.Handler {
	return &logHandler{narrator: n, level: level}
}

type logHandler struct {
	narrator *Narrator
	level    slog.Level
	attrs    []slog.Attr
}

func (h *logHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= h.level }

func (h *logHandler) Handle(_ context.Context, r slog.Record) error {
	if slices.Contains(narratedMessages, r.Message) {
		return nil
	}

	var details, causes, remarks []string
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), r.Attrs) {
		// Clients influence some values, which must not look like lines of their own.
		value := strings.ReplaceAll(a.Value.Resolve().String(), "\n", "\n  ")
		switch {
		case value == "":
		case slices.Contains(causeKeys, a.Key):
			causes = append(causes, value)
		case commandPurposes[a.Key] != "":
			remarks = append(remarks, h.narrator.WithTarget(commandPurposes[a.Key]+": "+value))
		case strings.Contains(value, " "):
			remarks = append(remarks, a.Key+": "+value)
		default:
			details = append(details, a.Key+" "+value)
		}
	}

	text := "warning: " + r.Message
	if r.Level >= slog.LevelError {
		text = "error: " + r.Message
	}
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	if len(causes) > 0 {
		text += ": " + strings.Join(causes, ": ")
	}
	h.narrator.print(clauses(text, clauses(remarks...)))
	return nil
}

// WithAttrs omits the ID of this node, which every record has.
func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	attrs = slices.DeleteFunc(slices.Concat(h.attrs, attrs), func(a slog.Attr) bool { return a.Key == "node" })
	return &logHandler{narrator: h.narrator, level: h.level, attrs: attrs}
}

func (h *logHandler) WithGroup(string) slog.Handler { return h }

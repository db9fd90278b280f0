package operator

import "context"

// ZoneFileHeader marks a request whose [Input] is a zone file.
const ZoneFileHeader = "Eider-Zone-File"

// Input describes the file or the input lines from which an interface has built its changes. It
// travels in their context, and is not part of the log entry. The zero value stands for changes
// that come from neither, such as DNS updates.
type Input struct {
	// IsZoneFile is set if the changes replace zones by files. Their author has not seen the records
	// that they remove, unlike the author of `record remove` or `zone edit`. A client passes it on
	// to the node as [ZoneFileHeader].
	IsZoneFile bool

	// IsLines is set if the changes are input lines. Their responses already contain the notes of
	// the parser and LineNotes, so the node does not repeat these among its findings.
	IsLines bool
	// LineNotes is the set of notes that were given before the lines were proposed.
	LineNotes map[string]bool
}

type inputKey struct{}

// InputOf returns the input of the changes that are proposed with ctx.
func InputOf(ctx context.Context) Input {
	in, _ := ctx.Value(inputKey{}).(Input)
	return in
}

// WithZoneFile returns a context for changes that replace zones by files.
func WithZoneFile(ctx context.Context) context.Context {
	in := InputOf(ctx)
	in.IsZoneFile = true
	return context.WithValue(ctx, inputKey{}, in)
}

// WithLines returns a context for changes that are input lines, whose responses contain notes.
func WithLines(ctx context.Context, notes map[string]bool) context.Context {
	in := InputOf(ctx)
	in.IsLines = true
	in.LineNotes = notes
	return context.WithValue(ctx, inputKey{}, in)
}

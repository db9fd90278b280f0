package record

// UndoLevel is the feature level from which on the history stores the description of an undo apart
// from its reason (Attribution.Details), and a new serial does not fail NamesUnchanged.
const UndoLevel = version8

// MaxDetails is the maximum length of Change.Details in bytes.
const MaxDetails = 4096

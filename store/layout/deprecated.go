package layout

// Maker is the former name of Source.
//
// Deprecated: Use Source.
const Maker = Source

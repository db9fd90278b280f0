package record

// ChangeNumberLevel is the feature level from which a Result has the number of its change.
const ChangeNumberLevel = version8

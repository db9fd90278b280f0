package lookup

// Asked is the former name of QuestionZone.
//
// Deprecated: Use QuestionZone.
func (a *Answer) Asked() (zone uint32, labels int) { return a.QuestionZone() }

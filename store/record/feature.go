package record

// features describes to users what waits for the end of an upgrade. Every op, setting and behavior that
// users can request has an entry, unless its level is one that every cluster reaches automatically.
var features = []struct {
	level uint16
	name  string
}{
	{Level16, "the proof of the secret between nodes without certificates"},
	{Level16, "large loads into a signed zone that keep all its generated records"},
}

// FeaturesUpTo returns the features that become available when the feature level rises from one
// level to another.
func FeaturesUpTo(from, to uint16) (names []string) {
	for _, f := range features {
		if from < f.level && f.level <= to {
			names = append(names, f.name)
		}
	}
	return names
}

package record

// features describes to users what each feature level enables. Every op, setting and behavior that
// users can request has an entry.
var features = []struct {
	level uint16
	name  string
}{
	{Level15, "access rules that end with their zone"},
	{Level15, "loads that bring the owners of a dump in one change"},
	{Level15, "views that a TSIG key selects"},
	{Level15, "the refusal of changes that break the signatures of another server"},
	{Level15, "access rules for a first label (--name label:), the template *, and accounts in the history"},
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

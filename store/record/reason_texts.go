package record

// reasonText is the cause and the message of a reason. The wording may change at any time.
// Reason.Error quotes the arguments of suggested commands (commandInReason).
type reasonText struct {
	cause Cause
	kind  error // is wrapped
	text  string
}

// reasons has the text of each reason, by number.
var reasons = indexReasons(
	changeTexts, recordTexts, zoneTexts, loadTexts, settingTexts, ownershipTexts,
	guardTexts, viewTexts, addressTexts, transferTexts, dnssecTexts, warningTexts,
)

// indexReasons merges the texts of all subjects. Each reason belongs to exactly one of them.
func indexReasons(subjects ...map[ReasonNumber]reasonText) []reasonText {
	count := 0
	for _, texts := range subjects {
		count += len(texts)
	}
	all := make([]reasonText, 1+count) // numbers start at 1
	for _, texts := range subjects {
		for n, text := range texts {
			all[n] = text
		}
	}
	return all
}

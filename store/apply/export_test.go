package apply

// ReleasedTexts and ReleasedText are for the tests of reasons.
var (
	ReleasedTexts   = releasedTexts
	TextsBeforeKept = textsBeforeKept
	ReleasedText    = releasedText
)

// UnarchivedAuthors is for the test that pins this list.
var UnarchivedAuthors = unarchivedAuthors

// ContainsName is for the test that compares it with a plain search.
var ContainsName = containsName

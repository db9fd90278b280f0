package operator

import "github.com/eider-dns/eider/store/suggest"

// QuoteShellWord quotes a text as one word for a shell, if necessary.
func QuoteShellWord(text string) string { return suggest.Word(text) }

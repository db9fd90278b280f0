// Package docs embeds the manual for the program eider. It is not an API.
package docs

import "embed"

// Files contains the pages and their images.
//
//go:embed *.md *.png */*.md */*.svg
var Files embed.FS

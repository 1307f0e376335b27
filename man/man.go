// Package man is the directory of the manual. The program includes its guides, so that hb help can
// print them on a machine that has only the binary.
//
// The guides that commands/manual/pages_test.go lists are written by hand, as Markdown, and so is
// the changelog. That test generates all other pages.
package man

import "embed"

// Guides holds the pages of sections 5 and 7 as Markdown, under names like hb-jobs.7.md.
//
//go:embed *.5.md *.7.md
var Guides embed.FS

// Index is the Markdown of the manual's first page, which has the common questions.
//
//go:embed README.md
var Index string

package client

import (
	"hb/core"
	"hb/core/bundle"
	"hb/core/fetch"
	"hb/core/items"
)

// The types of other packages that occur in this one. Only these names are kept in later releases.
type (
	Code         = core.Code
	CodeError    = core.CodeError
	Cause        = core.Cause
	CauseError   = core.CauseError
	Instant      = core.Instant
	TaskID       = core.TaskID
	FetchPlan    = fetch.Plan
	FetchRule    = fetch.Rule
	FetchTarget  = fetch.Target
	FetchElement = fetch.Element
	FileFilter   = bundle.Filter
	Manifest     = bundle.Manifest
	FileResults  = bundle.Results
	Line         = items.Item
	Columns      = items.Columns
	ColumnError  = items.ColumnError
)

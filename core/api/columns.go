package api

// Columns says how the lines of a list are split, as by hb run --colsep.
type Columns struct {
	// Separator is one character, or else a regular expression. With a comma or a semicolon, each
	// line is a CSV record.
	Separator string `json:"separator"`
	// Names are the names of the columns, if the table had a header.
	Names []string `json:"names,omitempty"`
}

package api

// CopiedHeader in a request asks for a status 102 whenever the copies of its files make progress. In each
// of those responses it has two counts of bytes, as COPIED/TOTAL.
const CopiedHeader = "Hb-Copied"

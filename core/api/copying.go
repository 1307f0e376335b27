package api

// CopiedHeader in a request asks for a status 102 whenever the copies of its files make progress. In each
// of those responses it has two counts of bytes, as COPIED/TOTAL.
const CopiedHeader = "Hb-Copied"

// DeferHeader in a request that submits a task or a repetition lets the node answer before other members have the
// task's large files. In a request that reads that task, it makes those copies yield to other transfers.
const DeferHeader = "Hb-Defer-Copies"

package api

// ScriptPath is the path from which the interpreter of a submitted script reads it.
const ScriptPath = "/dev/fd/3"

// Package items is what the elements of a task are for, where each has a line of its own:
// hb run --each.
//
// The lines are no part of the log. They travel as one blob (core/files/blobs), a List, which the
// task's spec names (Spec.items). Whichever member runs an element reads its item there and
// puts it into the words of the command (Fill). The client has first moved the placeholders out of
// the scripts of shells, and into their arguments (ShellCommand).
//
// The lines of a table (ReadTable) are stored whole, too. The list also has their separator and
// their names (Columns), and gives those to each item, so that Fill can split the line.
//
// An item has a number, since the items of a task need not be all that there were: when
// those that failed are run again they keep their numbers.
package items

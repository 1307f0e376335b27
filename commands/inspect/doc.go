// Package inspect implements the commands that find problems: check, doctor, probe, report and
// log. Its subpackage check does the work of hb check.
package inspect

// Package inputs brings an attempt the results of the tasks that its --from names.
//
//	service.go   the Service, and which way an attempt's inputs take
//	source.go    which elements of a task and its retries have the results
//	gather.go    reading those results, as hb fetch does, and what their absence means
//	relay.go     how a member passes them on to a worker; shares.go says which member
//
// A member reads each result straight from the machine that has it, or from a copy. A worker has no records, and
// reaches no other worker. So it asks the members, which select what that one attempt takes, and send it as the
// parts of a multipart body.
//
// Nothing is stored on the way, and each attempt reads its inputs anew.
package inputs

// Package place chooses the machine for one task. It knows no grant, and sees the queue only through the
// interface Queue. Asking it changes nothing: only the methods whose names begin with Note, Learn, Forget,
// Add, Cancel or Follow change its state.
//
// # Filters
//
// A Request is a task at one moment, with the machines that it avoids then. The table in filters.go has
// every reason why a machine cannot start it now. Decisions and explanations run that same table.
//
// A task avoids a machine only while another may do better. It avoids those that have failed it or its
// job, or that flap (avoid.go), and those on which other programs leave it too little memory (memory.go).
//
// # Scores
//
// Of the machines that pass, the one wins on which the task should end first, by core/tasks/estimate. Among
// equals, the one with the most room wins (choose.go).
//
// A task lets the next ones go first if a full machine should finish it sooner, and if it would otherwise
// end after all other work. So slow machines get ever shorter tasks, and all end together. That is a guess:
// if nothing else takes the free slot, the task does. The slot stays empty only if the job's own recent
// runs show that waiting is better, and for MaxHold at most (faster.go).
//
// Short tasks may go to a full machine, because a turn of the log can take longer than they do (ahead.go).
// Alarms and urgent tasks may take extra slots (extra.go).
//
// # Reservations
//
// Small tasks may always leave too little room for a large one. A Reservation then keeps a machine from
// starting what would delay the large task (reservation.go). The dispatcher decides which task gets one.
//
// # Files
//
// A task goes to a machine that reports room on its disk for the task's files (disks.go). A line
// whose files arrive too slowly moves to an idle machine (links.go).
package place

// Package text groups the packages that read and write the formats that people use.
//
//	cron        when a cron line is due
//	glob        patterns for names, as in the shell
//	hostlist    lists of machines, like web[01-20],db1
//	shellwords  quoting for a shell, and shell syntax in lines that hb splits at spaces
//	textfile    text files as editors save them
package text

package main

// fileBugs break what hb promises about users' files and members' disks.
var fileBugs = []bug{
	{mutant{"a sync overlooks a deleted log", []change{{
		"core/consensus/store/store.go",
		"	return cmp.Or(s.wal.sync(), s.wal.altered)\n",
		"	return s.wal.sync()\n",
	}}}, "core/consensus/store.TestASyncFailsIfItsFileIsNoLongerTheLog"},
	{mutant{"a fetch overwrites a later edit", []change{{
		"core/fetch/arrival.go",
		"localTouched: changed.After(r.Submitted),\n",
		"localTouched: changed.IsZero(),\n",
	}}}, "core/fetch.TestNoFileIsLostOrMislabelled"},
	{mutant{"a fetch overlooks a moved directory", []change{{
		"core/fetch/arrival.go",
		"a.resolved.After(r.Submitted),\n",
		"false,\n",
	}}}, "core/fetch.TestNoFileIsLostOrMislabelled"},
	{mutant{"a fetch takes a partial result for a whole one", []change{{
		"core/fetch/arrival.go",
		"partial: r.Partial,\n",
		"partial: false,\n",
	}}}, "core/fetch.TestNoFileIsLostOrMislabelled"},
	{mutant{"a repetition leaves the files of the first run", []change{{
		"core/fetch/repetition.go",
		"(e.Partial || e.Run != r.Task)",
		"e.Partial",
	}}}, "core/fetch.TestALinesResultsComeFromOneRun"},
	{mutant{"a repetition removes a file that the user has changed", []change{{
		"core/fetch/repetition.go",
		"l.Replaced || !describes(l.Entry, l.info)",
		"l.Replaced",
	}}}, "core/fetch.TestARepetitionRemovesNothingThatOthersHaveWrittenOrChanged"},
	{mutant{"a replaced file loses its ACL", []change{{
		"core/files/replace/inherit.go",
		"		err = copyClosedACL(f.File, old)\n",
		"		err = nil\n",
	}}}, "core/files/replace.TestTheNewFileHasTheAttributesOfTheOld"},
	{mutant{"a copy opens a private file", []change{{
		"core/tasks/runnerd/place_mode.go",
		"	return commonMode(sent, was)\n",
		"	return sent\n",
	}}}, "core/tasks/runnerd.TestACopyIsNoMoreReadableThanEitherVersion"},
	{mutant{"a delta copies from another user", []change{{
		"core/files/blobs/upload.go",
		"	return slices.Contains(s.large[id].senders, sender)\n",
		"	return true\n",
	}}}, "core/files/blobs.TestADeltaUsesOnlyWhatItsUserHasSent"},
	{mutant{"small files miss the voters", []change{{
		"core/files/copies/roster.go",
		"it.Size <= MaxSmall",
		"it.Size < 0",
	}}}, "core/daemon/taskfiles.TestSmallFilesAreOnAMajorityBeforeTheAcknowledgement"},
	{mutant{"two writers count on the same disk space", []change{{
		"core/files/space/space.go",
		"usage.Check(all)",
		"usage.Check(need)",
	}}}, "core/files/space.TestTwoWritersDoNotCountOnTheSameSpace"},
}

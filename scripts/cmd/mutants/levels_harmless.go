package main

// harmlessLevelBugs gives the reason for each level bug that no test can catch.
var harmlessLevelBugs = map[string]string{}

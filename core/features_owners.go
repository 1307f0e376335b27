package core

// FeaturesUsersApart is the level from which an administrator's alerts hear the jobs of all users, each user's
// tasks of one name are a job of their own, and the name of a schedule is not shared with commands.
const FeaturesUsersApart Features = 16

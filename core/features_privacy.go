package core

// FeaturesCopyModes is the level from which hb copy makes no file more readable than it was.
const FeaturesCopyModes Features = 16

// FeaturesConcealedNames is the level from which events can omit most of the name of a removed schedule.
const FeaturesConcealedNames Features = 16

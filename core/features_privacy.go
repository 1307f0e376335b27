package core

// FeaturesCopyModes is the level from which hb copy makes no file more readable than it was.
const FeaturesCopyModes Features = 16

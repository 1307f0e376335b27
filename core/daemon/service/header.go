package service

// UnneededHeader marks the refusal of an upload whose results nobody needs. The worker then stops
// offering them.
const UnneededHeader = "Hb-Unneeded"

package record

// ClockGapsLevel is the feature level from which the leader stores SettingClockGaps.
const ClockGapsLevel = version8

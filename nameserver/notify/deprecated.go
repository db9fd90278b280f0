package notify

// Place is the former name of SecondaryStatus.
//
// Deprecated: Use SecondaryStatus.
type Place = SecondaryStatus

// Late is the former name of LaggingSecondary.
//
// Deprecated: Use LaggingSecondary.
type Late = LaggingSecondary

// List is the former name of BehindPage.
//
// Deprecated: Use BehindPage.
type List = BehindPage

// Tally is the former name of LagSummary.
//
// Deprecated: Use LagSummary.
type Tally = LagSummary

// MostBehind is the former name of MaxBehindRows.
//
// Deprecated: Use MaxBehindRows.
const MostBehind = MaxBehindRows

// OnTheWay is the former name of CausePending.
//
// Deprecated: Use CausePending.
const OnTheWay = CausePending

// Silent is the former name of CauseNoResponse.
//
// Deprecated: Use CauseNoResponse.
const Silent = CauseNoResponse

// Refused is the former name of CauseRefused.
//
// Deprecated: Use CauseRefused.
const Refused = CauseRefused

// Expired is the former name of CauseExpired.
//
// Deprecated: Use CauseExpired.
const Expired = CauseExpired

// Old is the former name of CauseOldSerial.
//
// Deprecated: Use CauseOldSerial.
const Old = CauseOldSerial

// Ahead is the former name of CauseNewerSerial.
//
// Deprecated: Use CauseNewerSerial.
const Ahead = CauseNewerSerial

// NoKey is the former name of CauseNoKey.
//
// Deprecated: Use CauseNoKey.
const NoKey = CauseNoKey

// Asked is the former name of HandleLeaderQuery.
//
// Deprecated: Use HandleLeaderQuery.
func (s *Sender) Asked(query []byte) ([]byte, error) { return s.HandleLeaderQuery(query) }

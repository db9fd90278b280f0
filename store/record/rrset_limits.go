package record

// Limits of the state machine, which zonefile.Check applies, too. They must be the same on all
// nodes, so they are constants.
const (
	// MaxSetRecords is the maximum number of records, and of signatures, in an RRset without
	// OpLenient. Each record is copied into responses and compared with all others when one is
	// added. Huge RRsets are a known attack (CVE-2024-1737).
	MaxSetRecords = 1000
	// MaxNameTypes is the maximum number of types of a name without OpLenient, for the same reason.
	MaxNameTypes = 100
	// MaxMessage is the maximum size of a DNS message in bytes (RFC 1035, section 4.2.2). A larger
	// RRset could not be sent.
	MaxMessage = 65535
	// MessageBase is the size of the rest of such a message: the header, the question with the
	// longest name, and an OPT record with options.
	MessageBase = 12 + MaxName + 4 + 64
	// MessageRecord is the size of a record in a message without its rdata: compressed owner, type,
	// class, TTL and length.
	MessageRecord = 12
)

package record

// EventLevel is the feature level from which the history records changes of settings, access and
// members. Nodes that support it also accept a reason with every request.
const EventLevel = version8

// SignerAuthor is the author of the changes that the signer proposes on its own schedule.
const SignerAuthor = "signer"

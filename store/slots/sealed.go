package slots

// Sealed is a part of a setting that is encrypted with the secret of the cluster.
type Sealed struct {
	Label          string // for messages, for example "TSIG key ddns."
	AdditionalData []byte
	Ciphertext     []byte
	IsDeleted      bool // it belongs to a deleted zone, and expires with it
}

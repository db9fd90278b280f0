package config

// InitialNode is the former name of ParseInitialNode.
//
// Deprecated: Use ParseInitialNode.
func InitialNode(text string) (Node, error) { return ParseInitialNode(text) }

// Initial is the former name of InitialConfig.
//
// Deprecated: Use InitialConfig.
func Initial(cluster string, nodes []Node) ([]byte, *Config, error) {
	return InitialConfig(cluster, nodes)
}

// PlainText is the former name of PlaintextError.
//
// Deprecated: Use PlaintextError.
func PlainText(what string) error { return PlaintextError(what) }

// KeptIn is the former name of LogEngine.
//
// Deprecated: Use LogEngine.
func (n Node) KeptIn() string { return n.LogEngine() }

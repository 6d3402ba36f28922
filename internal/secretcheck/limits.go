package secretcheck

const (
	// ClusterSecretMin is the minimum number of characters of a cluster secret: a peer can try one guess after another.
	ClusterSecretMin = 16
	// caSecretMin is the minimum for a secret from which a CA follows. Any certificate of that CA lets guesses be tested offline.
	caSecretMin = 32
)

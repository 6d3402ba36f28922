package origin

const (
	// WordMax bounds each field of an Origin and a Proxy. A host name of Linux has up to 64 bytes.
	WordMax = 64
	// idLength gives an id 60 random bits.
	idLength = 12
	// A Directory keeps the processes of the last connections that were reported: at least generationMax, and at most twice as many.
	generationMax = 64 << 10
)

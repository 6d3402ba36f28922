package fence

import "time"

// DefaultIdleTimeout is the idle timeout of a [Table]'s transactions if neither the
// Table nor the database sets one.
const DefaultIdleTimeout = 30 * time.Second

// MaxBodyBytes is the size of the largest request body and of the largest response body
// that [Handler] buffers.
const MaxBodyBytes = 1 << 30

// maxMemoryBytes is the size above which a body is buffered in a temporary file.
const maxMemoryBytes = 1 << 20

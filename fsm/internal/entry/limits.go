package entry

// The decoder refuses a command beyond these limits: see fsm/limits.go.
const (
	Databases = 16
	SeatsMax  = 15
)

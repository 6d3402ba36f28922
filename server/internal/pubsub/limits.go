package pubsub

const (
	// EntryOverhead is what a subscription is taken to cost beside its name, in bytes.
	EntryOverhead = 128
	// LockEventsKept is how many events of locks a node keeps for subscribers that resume.
	LockEventsKept = 10_000
	// StepsMax is how many patterns the events of one log entry may be matched against
	// together, some half a second. The state machine waits meanwhile. Beyond it the costliest
	// subscribers are cut off: a script can make tens of thousands of messages, and a client can
	// subscribe to each by as many patterns.
	StepsMax = 1 << 22
	// PushSteps is what it takes to push a message to one subscriber, in patterns.
	PushSteps = 16

	// lockEventBytesMax bounds the size of those events.
	lockEventBytesMax = 8 << 20
	// backlogBytesMax bounds the published messages that a node keeps for subscribers that resume.
	backlogBytesMax = 16 << 20
	// namesAtOnce is how many subscriptions are changed before the broker's lock is free for
	// publishing again.
	namesAtOnce = 256
	// laterSteps is the budget of each round after the first, and roundsMax the number of rounds of an entry. strikesMax is in how many
	// of them a user may be among the costliest before all its subscribers are suspended.
	laterSteps = StepsMax / 4
	roundsMax  = 6
	strikesMax = 4
	// resumeStepsMax bounds the matching of the kept events for a subscriber that resumes.
	resumeStepsMax = StepsMax / 8
	// prefixMax is how many bytes of a literal prefix are indexed. It bounds the searches for one message.
	prefixMax = 256

	// matchStepsMax is how many steps of package glob it may take to match one channel against one pattern, some 10 ms. A pattern that
	// needs more for a channel doesn't match it. matchStepsMin is enough for a name of hundreds of bytes.
	matchStepsMax = 1 << 22
	matchStepsMin = 1 << 10
	// matchStepsPerStep is how many of those steps count as one pattern of StepsMax.
	matchStepsPerStep = 32
	// classBytesPerStep is how many bytes of a pattern with classes make each of its steps count once more.
	classBytesPerStep = 64
)

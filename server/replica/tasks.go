package replica

import "sync"

// tasks counts the goroutines of a node. Unlike with a sync.WaitGroup, a goroutine that isn't counted may add one during wait.
type tasks struct {
	finished chan struct{} // closed when count reaches 0

	mu    sync.Mutex
	count int // includes 1 until wait is called
}

func newTasks() *tasks { return &tasks{finished: make(chan struct{}), count: 1} }

// add counts a task and returns true, or returns false if wait has seen the last one finish.
func (t *tasks) add() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count == 0 {
		return false
	}
	t.count++
	return true
}

func (t *tasks) done() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count--
	if t.count == 0 {
		close(t.finished)
	}
}

// wait returns when all tasks are done. It must be called once at most.
func (t *tasks) wait() {
	t.done()
	<-t.finished
}

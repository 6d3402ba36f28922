package client

// hearAsks calls the function of WithAsk until the lease ends. Requests that arrive while
// it runs are merged into one.
func (k *lockRequest) hearAsks(l *lease) {
	asked := make(chan string, 1)
	for _, name := range k.names {
		go k.c.hear(l.inner, name, func(e lockEvent) {
			if e.what != "ask" {
				return
			}
			select {
			case asked <- e.who:
			default:
			}
		})
	}
	go func() {
		for {
			select {
			case who := <-asked:
				if l.inner.Err() == nil {
					k.terms.onAsk(who)
				}
			case <-l.inner.Done():
				return
			}
		}
	}()
}

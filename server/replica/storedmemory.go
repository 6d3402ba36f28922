package replica

// StoredMemory returns the size in bytes of the data of a stopped node, as Config.MemoryMax counts it, or 0 if dir is not a data directory
// yet. It replays the log, and changes no file.
func StoredMemory(dir string) (int64, error) {
	if !IsDataDir(dir) {
		return 0, nil
	}
	d, err := openStopped(dir, false, true)
	if err != nil {
		return 0, err
	}
	defer d.Close()
	id, err := identityIn(d)
	if err != nil {
		return 0, err
	}
	var cfg Config
	cfg.setDefaults()
	state, err := stateIn(d, &id, &cfg)
	if err != nil {
		return 0, err
	}
	return state.Memory(), nil
}

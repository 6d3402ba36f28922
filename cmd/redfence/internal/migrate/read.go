package migrate

import (
	"slices"
	"strconv"

	"github.com/redfence/redfence/fsm/reply"
)

// inspect returns keys with their sizes, in batches that load can hold in memory. It guesses the sizes if the server denies MEMORY.
func (s *server) inspect(names []string) ([][]key, error) {
	keys, commands := make([]key, len(names)), make([]command, len(names))
	for i, name := range names {
		keys[i], commands[i] = key{name: name, memory: guessedBytes}, command{"memory", "usage", name, "samples", "0"}
	}
	if s.noSizes == nil {
		replies, err := s.doAll(commands)
		if err != nil && !isDenied(err) {
			return nil, err
		}
		s.noSizes = err
		for i, v := range replies {
			keys[i].memory = int(v.Int)
		}
	}
	return batches(keys, func(k key) int { return k.memory }), nil
}

// load returns a batch of inspect with the types, items and TTLs that this server has. It reads no key over readBytesMax.
func (s *server) load(batch []key) ([]key, error) {
	keys := slices.Clone(batch)
	if keys[0].memory > readBytesMax { // such a key is alone in its batch
		return keys, nil
	}
	var commands []command
	values := command{"mget"} // most locks are strings
	for _, k := range keys {
		commands, values = append(commands, command{"pttl", k.name}), append(values, k.name)
	}
	replies, err := s.doAll(append(commands, values))
	if err != nil {
		return nil, err
	}
	var collections []*key
	for i, v := range replies[len(keys)].Elems {
		k := &keys[i]
		k.ttl = replies[i].Int
		switch {
		case k.ttl == expired:
			k.kind = "none"
		case v.IsNull():
			collections = append(collections, k)
		default:
			k.kind, k.items = "string", []item{{text: v.Str, ttl: noTTL}}
		}
	}
	return keys, s.loadCollections(collections)
}

// loadCollections sets the type of keys, and the items of those that can be copied.
func (s *server) loadCollections(keys []*key) error {
	var types, reads []command
	for _, k := range keys {
		types = append(types, command{"type", k.name})
	}
	replies, err := s.doAll(types)
	if err != nil {
		return err
	}
	var asked, hashes []*key
	for i, k := range keys {
		k.kind = replies[i].Str
		if kind := kinds[k.kind]; kind.read != "" {
			reads, asked = append(reads, append(command{kind.read, k.name}, kind.readArgs...)), append(asked, k)
		}
	}
	replies, err = s.doAll(reads)
	if err != nil {
		return err
	}
	for i, k := range asked {
		k.items = parseItems(k.kind, replies[i])
		if k.kind == "hash" && s.fieldTTLs {
			hashes = append(hashes, k)
		}
	}
	return s.loadFieldTTLs(hashes)
}

func parseItems(kind string, v reply.Value) (items []item) {
	for i := 0; i < len(v.Elems); i++ {
		x := item{text: v.Elems[i].Str, ttl: noTTL}
		if kind == "hash" || kind == "zset" {
			i++
			x.value = v.Elems[i].Str
		}
		if kind == "zset" {
			x.value = canonicalScore(x.value)
		}
		items = append(items, x)
	}
	return items
}

// canonicalScore returns one spelling for equal scores. Servers print different numbers of digits, and some drop the sign of zero.
func canonicalScore(text string) string {
	score, _ := strconv.ParseFloat(text, 64)
	if score == 0 {
		return "0"
	}
	return strconv.FormatFloat(score, 'g', -1, 64)
}

// loadFieldTTLs sets the TTLs of the hashes' fields, and removes the fields that have expired.
func (s *server) loadFieldTTLs(hashes []*key) error {
	var commands []command
	var asked [][]item
	for _, k := range hashes {
		for fields := range slices.Chunk(k.items, pageKeys) {
			args := command{"hpttl", k.name, "fields", strconv.Itoa(len(fields))}
			for _, x := range fields {
				args = append(args, x.text)
			}
			commands, asked = append(commands, args), append(asked, fields)
		}
	}
	replies, err := s.doAll(commands)
	for i, ttls := range replies {
		for j, ttl := range ttls.Elems {
			asked[i][j].ttl = ttl.Int
		}
	}
	for _, k := range hashes {
		k.items = slices.DeleteFunc(k.items, func(x item) bool { return x.ttl == expired })
	}
	return err
}

// read calls visit for each batch of the keys, with their items.
func (s *server) read(names []string, visit func([]key) error) error {
	batches, err := s.inspect(names)
	if err != nil {
		return err
	}
	for _, batch := range batches {
		keys, err := s.load(batch)
		if err == nil {
			err = visit(keys)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

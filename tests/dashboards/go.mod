module github.com/redfence/redfence/tests/dashboards

go 1.27.0

require (
	github.com/grafana/grafana-foundation-sdk/go v0.0.22
	github.com/redfence/redfence v0.0.0
	github.com/redis/go-redis/v9 v9.24.1
	go.yaml.in/yaml/v3 v3.0.6
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	go.uber.org/atomic v1.12.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)

replace github.com/redfence/redfence => ../..

# Follows the Python code of docs/fencing.md. worker_test.go describes the protocol.
def step(name: str) -> None:
    print(name, flush=True)
    input()


import sys

for line in sys.stdin:
    lease = int(line) / 1000
    try:
        print("accepted" if deposit(1, 10) else "rejected", flush=True)
    except redis.RedisError as e:
        print("error", repr(e), flush=True)

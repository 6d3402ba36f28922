<?php

declare(strict_types=1);

/** A case that didn't go as it must. */
final class Failed extends Exception
{
}

/** The cases of one library; ../README.md says what each asks. */
final class Cases
{
    public const ALL = ['acquire', 'contended', 'extend', 'release', 'foreign', 'expiry', 'token', 'wait'];

    private const LEASE = 10.0;
    private const FREE_WITHIN = 5.0;
    private const TAKERS = 8;
    private const TURN_MICROS = 10_000;
    private const CASE_SECONDS = 60;

    /** @var Redis[] */
    private array $probes;
    private Library $library;

    /**
     * @param class-string<Library> $class
     * @param string[] $addresses
     */
    public function __construct(private string $class, private array $addresses)
    {
        $this->probes = array_map('phpRedis', $addresses);
    }

    /** Runs a case on a connection of its own, and says how it went. */
    public function run(string $case, string $name): string
    {
        if ($case === 'extend' && !$this->class::EXTENDS || $case === 'token' && !$this->class::READS_TOKEN) {
            return 'none';
        }
        try {
            $this->limit();
            if ($case === 'wait') {
                // Its processes connect by themselves: none may share a socket.
                $this->wait($name);
                return 'ok';
            }
            $this->library = new $this->class($this->addresses);
            $this->$case($name);
            return 'ok';
        } catch (Throwable $e) {
            return 'FAIL ' . strtr($e->getMessage(), "\n", ' ');
        } finally {
            $this->leave($name);
        }
    }

    /** Leaves nothing to the next case, which may have the same key: one library calls all its locks alike. */
    private function leave(string $name): void
    {
        pcntl_alarm(0);
        if (isset($this->library)) {
            $this->everywhere('DEL', $this->library->key($name));
            unset($this->library);
        }
    }

    /** Throws where this process is when the case takes too long. */
    private function limit(): void
    {
        pcntl_async_signals(true);
        pcntl_signal(SIGALRM, fn () => throw new Failed('it took over ' . self::CASE_SECONDS . ' s'));
        pcntl_alarm(self::CASE_SECONDS);
    }

    private function must(bool $holds, string $else): void
    {
        if (!$holds) {
            throw new Failed($else);
        }
    }

    /** Takes a free name without waiting. */
    private function take(string $name, float $lease = self::LEASE): Locker
    {
        $locker = $this->library->locker($name, $lease);
        $this->must($locker->tryLock(), 'not taken');
        return $locker;
    }

    /**
     * Sends a command to every server; of several masters one may be dead.
     *
     * @return mixed[] the answers
     */
    private function everywhere(string ...$command): array
    {
        $answers = [];
        foreach ($this->probes as $probe) {
            try {
                $answers[] = $probe->rawCommand(...$command);
            } catch (RedisException) {
            }
        }
        $this->must(count($answers) * 2 > count($this->probes), 'no majority of the servers answers');
        return $answers;
    }

    /** What the lock has left at the first address, in seconds. */
    private function left(string $name): float
    {
        return $this->probes[0]->pttl($this->library->key($name)) / 1000;
    }

    private function acquire(string $name): void
    {
        $held = $this->take($name);
        $left = $this->left($name);
        $this->must($left > 0 && $left <= self::LEASE + $this->library::ADDS, "the lease is $left s");
        if (count($this->addresses) > 1 && !$this->library::TOKEN_OF_SEVERAL) {
            return;
        }
        foreach ($this->everywhere('LOCK.TOKEN', $this->library->key($name)) as $token) {
            $this->must(is_int($token) && $token > 0, 'the token is ' . json_encode($token));
        }
    }

    private function contended(string $name): void
    {
        $held = $this->take($name);
        // Who can't ask without waiting waits as long as its lease is; so a short one.
        $other = $this->library->locker($name, $this->library::SHORTEST);
        $this->must(!$other->tryLock(), 'taken twice');
    }

    private function extend(string $name): void
    {
        $held = $this->take($name);
        $token = $held->token();
        $this->everywhere('PEXPIRE', $this->library->key($name), '1000');
        $this->must($held->extend(), 'not extended');
        $left = $this->left($name);
        $this->must($left > self::LEASE / 2, "the lease is $left s after extending");
        $this->must($held->token() === $token, 'the extension changed the token');
    }

    private function release(string $name): void
    {
        $this->must($this->take($name)->unlock() !== false, 'not released');
        $next = $this->take($name);
    }

    private function foreign(string $name): void
    {
        $former = $this->take($name);
        $this->everywhere('DEL', $this->library->key($name));
        $holder = $this->take($name);
        $this->must($former->unlock() !== true, 'the former holder was told that it released the lock');
        $this->must($this->left($name) > 0, "the former holder released its successor's lock");
    }

    private function expiry(string $name): void
    {
        $lease = $this->library::SHORTEST;
        $oneKey = $this->library->key("$name-release") === $this->library->key($name);
        $late = $oneKey ? null : $this->take("$name-release", $lease);
        $began = hrtime(true);
        $former = $this->take($name, $lease);
        $holder = $this->library->locker($name, self::LEASE);
        while (!$holder->tryLock()) {
            $this->must(hrtime(true) - $began < self::FREE_WITHIN * 1e9, 'not free in time');
        }
        $took = (hrtime(true) - $began) / 1e9;
        $this->must($took >= $lease * 0.99, "taken from its holder after $took of $lease s");
        $this->must($took < self::FREE_WITHIN, "free only after $took s");
        $rival = $oneKey ? null : $this->take("$name-release"); // kept, because some libraries release in a destructor
        ($late ?? $former)->unlock();
        $this->must(!$this->library::EXTENDS || !$former->extend(), 'extended after it had ended');
    }

    private function token(string $name): void
    {
        $former = $this->take($name);
        $first = $former->token();
        $this->must($this->isCurrent($name, $first), "the first holder's token is " . json_encode($first));
        $this->endLease($name);
        $holder = $this->take($name);
        $second = $this->succeeds($name, $holder, $former, $first);
        if ($holder instanceof SharedLocker) {
            $this->promotion($name, $holder, $second);
        }
    }

    /** A writer steps down, a reader joins it and is then promoted: the key exists throughout. */
    private function promotion(string $name, SharedLocker $writer, int $token): void
    {
        $reader = $this->library->locker($name, self::LEASE);
        $this->must($writer->tryLockRead() && $reader->tryLockRead(), 'not shared');
        $writer->unlock();
        $this->must($reader->tryLock(), 'not promoted');
        $this->succeeds($name, $reader, $writer, $token);
    }

    /** Returns the holder's token. It must be above the former holder's, who must not be able to read it. */
    private function succeeds(string $name, Locker $holder, Locker $former, int $first): int
    {
        $second = $holder->token();
        $this->must(is_int($second) && $second > $first, "the token after $first is " . json_encode($second));
        $late = $former->token();
        $this->must(in_array($late, [$first, null, false], true), "the former holder of $first read $late; its successor has $second");
        $this->must($this->isCurrent($name, $second), 'the successor lost the lock');
        return $second;
    }

    private function isCurrent(string $name, int|false|null $token): bool
    {
        return $token > 0 && $this->probes[0]->rawCommand('LOCK.CHECK', $this->library->key($name), $token) === 1;
    }

    private function endLease(string $name): void
    {
        $began = hrtime(true);
        $this->everywhere('PEXPIRE', $this->library->key($name), '1');
        while (array_sum($this->everywhere('EXISTS', $this->library->key($name))) > 0) {
            $this->must(hrtime(true) - $began < self::FREE_WITHIN * 1e9, 'not free in time');
        }
    }

    /** Processes take turns; what the lock protects counts who is in. */
    private function wait(string $name): void
    {
        $turns = new Turns();
        $takers = [];
        for ($i = 0; $i < self::TAKERS; $i++) {
            $taker = pcntl_fork();
            if ($taker === 0) {
                $this->takeTurn($name, $turns);
            }
            $takers[] = $taker;
        }
        try {
            foreach ($takers as $taker) {
                pcntl_waitpid($taker, $status);
            }
        } finally {
            array_map(fn ($taker) => posix_kill($taker, SIGKILL), $takers);
            $seen = $turns->end();
        }
        $this->must($seen === ['turn' => self::TAKERS], 'seen in the turns: ' . json_encode($seen));
    }

    private function takeTurn(string $name, Turns $turns): never
    {
        try {
            $this->limit();
            $locker = (new $this->class($this->addresses))->locker($name, self::LEASE);
            $locker->lock();
            $turns->enter();
            usleep(self::TURN_MICROS); // so that the others find it held
            $turns->leave();
            $this->must($locker->unlock() !== false, 'not released');
        } catch (Throwable $e) {
            $turns->fail($e);
        }
        exit(0);
    }
}

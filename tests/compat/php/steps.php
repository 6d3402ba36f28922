<?php

declare(strict_types=1);

/** Acquires, extends and releases one lock on request, and prints the result and the times of each call. */
function steps(Library $library, string $name): void
{
    while ([$request, $lease, $suffix] = fscanf(STDIN, '%s %d %s')) {
        if ($request === 'acquire') {
            $locker = $library->locker($name . $suffix, $lease / 1000);
        }
        [$start, $ok] = [microtime(true), false];
        try {
            $ok = match ($request) {
                'acquire' => $locker->tryLock(),
                'extend' => $locker->extend(),
                'release' => $locker->unlock(),
            };
        } catch (Exception $e) {
            fwrite(STDERR, "$request: {$e->getMessage()}\n");
        }
        printf("%s %.0f %.0f\n", $ok ? 'true' : 'false', $start * 1000, microtime(true) * 1000);
    }
}

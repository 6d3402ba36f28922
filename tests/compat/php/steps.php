<?php

declare(strict_types=1);

/** Acquires, extends and releases one lock on request, and prints the result and the times of each call. */
function steps(Library $library, string $name): void
{
    while ([$request, $lease, $suffix] = fscanf(STDIN, '%s %d %s')) {
        if ($lease !== null) {
            $locker = $library->locker($name . $suffix, $lease / 1000);
        }
        [$start, $ok, $note] = [microtime(true), false, ''];
        try {
            $ok = match ($request) {
                'acquire' => $locker->tryLock(),
                'wait' => $locker->lock() ?? true,
                'extend' => $locker->extend(),
                'release' => $locker->unlock(),
            };
            $note = $ok === null ? 'untold' : '';
        } catch (Exception $e) {
            $note = preg_replace('/\s+/', ' ', $e::class . ": {$e->getMessage()}, cause: {$e->getPrevious()?->getMessage()}");
        }
        printf("%s %.0f %.0f %s\n", $ok ? 'true' : 'false', $start * 1000, microtime(true) * 1000, $note);
    }
}

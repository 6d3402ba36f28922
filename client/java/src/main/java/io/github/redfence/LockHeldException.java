package io.github.redfence;

/** Another owner still held the lock at the end of the wait. */
public class LockHeldException extends LockException {
    private static final long serialVersionUID = 1;

    public LockHeldException(String message, Throwable cause) {
        super(message, cause);
    }
}

package io.github.redfence;

/** The longest hold time has passed, so the lock is no longer renewed. */
public class HeldTooLongException extends LockLostException {
    private static final long serialVersionUID = 1;

    public HeldTooLongException(String message, Throwable cause) {
        super(message, cause);
    }
}

package io.github.redfence;

/** A fence rejected the token, or the row doesn't exist. Nothing was read or written. */
public class OldTokenException extends LockException {
    private static final long serialVersionUID = 1;

    public OldTokenException(String message, Throwable cause) {
        super(message, cause);
    }
}

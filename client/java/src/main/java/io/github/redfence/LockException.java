package io.github.redfence;

/** The base of this package's exceptions. Permanent errors of the server, such as NOPERM, are its cause. */
public class LockException extends RuntimeException {
    private static final long serialVersionUID = 1;

    public LockException(String message, Throwable cause) {
        super(message, cause);
    }
}

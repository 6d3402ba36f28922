package io.github.redfence;

/** The lock was lost, or may have been. The work may have overlapped with another holder's. */
public class LockLostException extends LockException {
    private static final long serialVersionUID = 1;

    public LockLostException(String message, Throwable cause) {
        super(message, cause);
    }
}

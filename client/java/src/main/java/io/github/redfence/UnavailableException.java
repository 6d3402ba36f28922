package io.github.redfence;

/** No node served the request in time. The cause is the driver's last error, if there was one. */
public class UnavailableException extends LockException {
    private static final long serialVersionUID = 1;

    public UnavailableException(String message, Throwable cause) {
        super(message, cause);
    }
}

package io.github.redfence;

import io.lettuce.core.RedisCommandExecutionException;
import io.netty.util.internal.logging.InternalLogger;
import io.netty.util.internal.logging.InternalLoggerFactory;
import java.security.cert.CertificateException;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Classifies Lettuce's errors, however they are wrapped. */
final class Errors {
    private static final Pattern NODE_FAULT =
        Pattern.compile("CLUSTERDOWN|LOADING|MASTERDOWN|MOVED|WAITLOST|UNBLOCKED force|ERR (outcome unknown|max number of clients)");
    private static final Pattern TRY_AGAIN = Pattern.compile("TRYAGAIN|ERR lease ended before");
    private static final Pattern LOGIN_REFUSED = Pattern.compile("NOAUTH|WRONGPASS|ERR AUTH");
    private static final Pattern CERTIFICATE_REJECTED = Pattern.compile("fatal alert: (\\w*certificate|unknown_ca)");

    private Errors() { }

    /** Logs where Lettuce does, and may block. System.Logger falls silent during a graceful shutdown. */
    static InternalLogger logger() {
        return InternalLoggerFactory.getInstance(Locks.class);
    }

    /** Reports whether an error calls for another connection. */
    static boolean nodeFault(Throwable error) {
        return !(root(error) instanceof RedisCommandExecutionException) || NODE_FAULT.matcher(message(error)).lookingAt();
    }

    /** Reports whether a retry may succeed, on the same node or another. */
    static boolean retryable(Throwable error) {
        return causes(error).noneMatch(cause -> cause instanceof LockException || cause instanceof CertificateException)
            && !CERTIFICATE_REJECTED.matcher(message(error)).find() && (nodeFault(error) || TRY_AGAIN.matcher(message(error)).lookingAt());
    }

    static boolean loginRefused(Throwable error) {
        return LOGIN_REFUSED.matcher(message(error)).lookingAt();
    }

    static boolean tooManyConnections(Throwable error) {
        return message(error).contains("max number of clients") || message(error).contains("Too many open files");
    }

    static String message(Throwable error) {
        return error == null ? "no reply" : Objects.requireNonNullElse(root(error).getMessage(), root(error).toString());
    }

    static Throwable unwrap(Throwable error) {
        return error instanceof CompletionException ? error.getCause() : error;
    }

    private static Throwable root(Throwable error) {
        return causes(error).reduce(error, (outer, inner) -> inner);
    }

    private static Stream<Throwable> causes(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause);
    }
}

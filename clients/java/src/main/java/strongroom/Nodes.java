package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.UUID;
import java.util.logging.Logger;

/** Calls that go on at another node. Deadlines count from the last progress, because a film may take a day. */
final class Nodes {
    static final ObjectMapper JSON = new ObjectMapper();
    private static final long PAUSE_MS_MAX = 15_000;

    final Context context;
    private final District district;
    private final Duration silence;
    private final Duration patience;
    private volatile String current;

    interface Attempt<T> {
        T run(Course course) throws IOException;
    }

    Nodes(Context context, Duration silence, Duration patience) {
        if (silence.toNanos() <= 0 || patience.toNanos() <= 0) {
            throw new IllegalArgumentException("silence and patience must be positive");
        }
        this.context = context;
        this.district = new District(context);
        this.current = context.endpoints.get(0);
        this.silence = silence;
        this.patience = patience;
    }

    JsonNode call(String method, JsonNode message, String... headers) throws IOException {
        return retry(course -> course.call(method, message, headers));
    }

    <T> T retry(Attempt<T> attempt) throws IOException {
        Course course = new Course(context, district, silence);
        Set<String> tried = new HashSet<>();
        String endpoint = district.nearest(current, tried);
        current = endpoint;
        for (long pauseMs = 50; ; ) {
            long before = course.farthest;
            course.endpoint = endpoint;
            try {
                return attempt.run(course);
            } catch (UnavailableException | RefusedException failure) {
                if (failure instanceof RefusedException && !((RefusedException) failure).isTemporary) {
                    throw failure;
                }
                boolean isSilent = course.isSilent();
                if (isSilent) {
                    // The line may be so slow that its buffers take longer to drain.
                    course.silenceNs = Math.max(silence.toNanos(), Math.min(2 * course.silenceNs, patience.toNanos()));
                }
                // A node that took bytes holds a partial chunk, and one that reads an item back is still at it.
                if (isSilent || course.farthest == before && !RefusedException.is(failure, "RECEIPT_PENDING")) {
                    tried.add(endpoint);
                    if (failure instanceof UnavailableException) {
                        district.noteSilence(endpoint);
                    }
                    current = endpoint = district.nearest(district.following(endpoint), tried);
                }
                String cause = course.endpoint + ": " + failure.getMessage();
                long leftMs = patience.minusNanos(System.nanoTime() - course.advancedAtNs).toMillis();
                if (leftMs <= 0) {
                    throw new UnavailableException(
                            "no progress for " + patience.getSeconds() + " s, so try again later; last at " + cause);
                }
                Logger.getLogger("strongroom").fine("trying again after " + cause);
                pauseMs = course.farthest > before ? 50 : Math.min(pauseMs * 3 / 2, PAUSE_MS_MAX);
                pause(Math.min(pauseMs, leftMs));
            }
        }
    }

    static String path(String method) {
        if (!method.matches("\\w+\\.v\\d+\\.\\w+/\\w+")) {
            throw new IllegalArgumentException("name a call like hold.v1.HoldService/ReleaseHold, not " + method);
        }
        return "/strongroom." + method;
    }

    static String newKey() {
        return UUID.randomUUID().toString().replace("-", "");
    }

    static void pause(long ms) throws InterruptedIOException {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for the cluster");
        }
    }
}

package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;

/** The attempts at one job: the current node, and how far the job has come. */
final class Course {
    final Context context;
    final District district;
    String endpoint;
    long silenceNs;
    long farthest;
    long advancedAtNs = System.nanoTime();
    private volatile long heardAtNs = advancedAtNs;

    Course(Context context, District district, Duration silence) {
        this.context = context;
        this.district = district;
        silenceNs = silence.toNanos();
    }

    /** Bytes that are sent again show that the node lives, but they are no progress. */
    synchronized void moved(long position) {
        heardAtNs = System.nanoTime();
        if (position > farthest) {
            farthest = position;
            advancedAtNs = heardAtNs;
        }
    }

    boolean isSilent() {
        return System.nanoTime() - heardAtNs >= silenceNs;
    }

    /** The headers are names and values in turn. */
    JsonNode call(String method, JsonNode message, String... headers) throws IOException {
        try (Exchange exchange = new Exchange(this, "POST", Nodes.path(method), headers)) {
            return exchange.post(Nodes.JSON.writeValueAsBytes(message));
        }
    }
}

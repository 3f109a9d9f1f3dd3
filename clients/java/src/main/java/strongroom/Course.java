package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Duration;

/** The attempts at one job: the current node, and how far the job has come. */
final class Course {
    final Context context;
    String endpoint;
    long silenceNs;
    long farthest;
    long advancedAtNs = System.nanoTime();
    private volatile long heardAtNs = advancedAtNs;

    Course(Context context, Duration silence) {
        this.context = context;
        silenceNs = silence.toNanos();
    }

    /** Bytes that are sent again show that the node lives, but they are no progress. */
    void moved(long position) {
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

package strongroom;

import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.HttpsURLConnection;

/** One HTTP request, which is cut off if it stands still. Only faults of the network are an UnavailableException. */
final class Exchange implements AutoCloseable {
    static final int PIECE_BYTES = 64 << 10;
    private static final int ANSWER_BYTES_MAX = 32 << 20;
    private static final ScheduledThreadPoolExecutor WATCH = new ScheduledThreadPoolExecutor(1, work -> {
        Thread thread = new Thread(work, "strongroom-deadlines");
        thread.setDaemon(true);
        return thread;
    });

    private final Course course;
    private final Line line;
    private final HttpsURLConnection http;
    private final Future<?> watch;

    private interface Step<T> {
        T run() throws IOException;
    }

    Exchange(Course course, String verb, String path, String... headers) throws IOException {
        this.course = course;
        URI node = URI.create("https://" + course.endpoint);
        String host = course.context.serverName == null ? node.getHost() : course.context.serverName;
        line = new Line(course.context.tls, node);
        // A machine's proxy is for its browser.
        URI address = URI.create("https://" + host + ":" + node.getPort() + path);
        http = (HttpsURLConnection) address.toURL().openConnection(Proxy.NO_PROXY);
        http.setSSLSocketFactory(line);
        http.setInstanceFollowRedirects(false);
        http.setRequestMethod(verb);
        http.setDoOutput(!verb.equals("GET"));
        http.setRequestProperty("Connection", "close");
        for (int index = 0; index < headers.length; index += 2) {
            http.setRequestProperty(headers[index], headers[index + 1]);
        }
        course.moved(0);
        Thread caller = Thread.currentThread();
        watch = WATCH.scheduleWithFixedDelay(() -> {
            if (course.isSilent() || caller.isInterrupted()) {
                line.cut();
            }
        }, 200, 200, TimeUnit.MILLISECONDS);
    }

    JsonNode post(byte[] json) throws IOException {
        http.setRequestProperty("Content-Type", "application/json");
        write(json, json.length);
        return json(body());
    }

    /** Sends a file from {@code start} to its end. */
    void put(Source source, long start) throws IOException {
        long size = source.sizeBytes;
        http.setFixedLengthStreamingMode(size - start);
        if (size > 0) {
            http.setRequestProperty("Content-Range", "bytes " + start + "-" + (size - 1) + "/" + size);
        }
        byte[] piece = new byte[PIECE_BYTES];
        try (FileChannel file = FileChannel.open(source.path)) {
            for (long at = start; at < size; ) {
                int count = file.read(ByteBuffer.wrap(piece, 0, (int) Math.min(piece.length, size - at)), at);
                if (count < 0) {
                    throw source.changed();
                }
                write(piece, count);
                at += count;
                course.moved(at);
            }
        }
        json(body());
    }

    /** The body of a success. */
    InputStream body() throws IOException {
        int status = network(http::getResponseCode);
        if (status / 100 == 2) {
            return network(http::getInputStream);
        }
        JsonNode error = http.getErrorStream() == null ? null : json(http.getErrorStream());
        if (error == null || !error.has("reason")) {
            throw new UnavailableException("HTTP status " + status);
        }
        throw new RefusedException(error);
    }

    int read(InputStream body, byte[] piece) throws IOException {
        return network(() -> body.read(piece));
    }

    @Override
    public void close() {
        watch.cancel(false);
        line.cut();
    }

    private void write(byte[] piece, int count) throws IOException {
        network(() -> {
            http.getOutputStream().write(piece, 0, count);
            return null;
        });
    }

    private JsonNode json(InputStream body) throws IOException {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        byte[] piece = new byte[PIECE_BYTES];
        for (int count; (count = read(body, piece)) >= 0; ) {
            all.write(piece, 0, count);
            require(all.size() <= ANSWER_BYTES_MAX, "the node's answer is larger than 32 MiB");
        }
        // Unlike readTree, this fails on an answer that broke off before its first byte.
        return network(() -> Nodes.JSON.readValue(all.toByteArray(), ObjectNode.class));
    }

    private <T> T network(Step<T> step) throws UnavailableException {
        try {
            T result = step.run();
            course.moved(0);
            return result;
        } catch (IOException failure) {
            String silent = "nothing moved for " + TimeUnit.NANOSECONDS.toSeconds(course.silenceNs) + " s";
            throw new UnavailableException(course.isSilent() ? silent : failure.toString());
        }
    }
}

package strongroom;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.net.ProtocolException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Sends the rest of a file, and listens meanwhile. It writes its one request itself, because HttpURLConnection reads no
 * answer before it has sent the whole body, and so would miss a refusal for hours.
 */
final class Put {
    private static final int HEAD_BYTES_MAX = 64 << 10;
    private static final Pattern STATUS = Pattern.compile("HTTP/1\\.[01] (\\d{3})");
    private static final Pattern LENGTH = Pattern.compile("(?im)^content-length: *(\\d{1,18})$");
    /**
     * A write returns when the system has the bytes, and Java cannot ask how many have left. Left to itself, the system
     * takes megabytes, which a slow line carries for minutes in what looks like silence. So its buffer is kept at what
     * the line has lately carried in this time.
     */
    private static final long BUFFER_NS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final int BUFFER_BYTES_MIN = 64 << 10, BUFFER_BYTES_MAX = 4 << 20;

    private final Course course;
    private final Line line;
    private final Source source;
    private final long start;

    private Put(Course course, Line line, Source source, long start) {
        this.course = course;
        this.line = line;
        this.source = source;
        this.start = start;
    }

    static void send(Course course, Id item, Source source, long start) throws IOException {
        try (Line line = new Line(course)) {
            new Put(course, line, source, start).run(item);
        }
    }

    private void run(Id item) throws IOException {
        line.limitBuffer(BUFFER_BYTES_MIN);
        Socket socket = line.network(line::connect);
        InputStream in = line.network(socket::getInputStream);
        OutputStream out = line.network(socket::getOutputStream);
        FutureTask<Void> answer = new FutureTask<>(() -> {
            try {
                readAnswer(in);
                return null;
            } finally {
                // This ends a write that waits.
                line.cut();
            }
        });
        Thread listener = new Thread(answer, "strongroom-upload");
        listener.setDaemon(true);
        listener.start();
        try {
            byte[] head = head(item);
            line.write(out, head, head.length);
            writeBody(out);
        } catch (UnavailableException broken) {
            // The answer says why, or fails in the same way.
            Logger.getLogger("strongroom").fine("could not send the rest: " + broken.getMessage());
        }
        await(answer);
    }

    /** The answer to HTTP/1.0 never comes in chunks. */
    private byte[] head(Id item) {
        long size = source.sizeBytes;
        StringBuilder head = new StringBuilder("PUT /uploads/" + item + " HTTP/1.0\r\n");
        head.append("Host: " + line.authority() + "\r\n");
        head.append("Content-Length: " + (size - start) + "\r\n");
        if (size > 0) {
            head.append("Content-Range: bytes " + start + "-" + (size - 1) + "/" + size + "\r\n");
        }
        return head.append("\r\n").toString().getBytes(ISO_8859_1);
    }

    private void writeBody(OutputStream out) throws IOException {
        byte[] piece = new byte[Line.PIECE_BYTES];
        long measuredAt = start;
        long measuredAtNs = System.nanoTime();
        try (FileChannel file = FileChannel.open(source.path)) {
            for (long at = start; at < source.sizeBytes; ) {
                int wanted = (int) Math.min(piece.length, source.sizeBytes - at);
                int count = file.read(ByteBuffer.wrap(piece, 0, wanted), at);
                if (count < 0) {
                    throw source.changed();
                }
                line.write(out, piece, count);
                at += count;
                course.moved(at);
                long passedNs = System.nanoTime() - measuredAtNs;
                if (passedNs >= BUFFER_NS) {
                    long carriedBytes = (at - measuredAt) * BUFFER_NS / passedNs;
                    line.limitBuffer((int) Math.max(BUFFER_BYTES_MIN, Math.min(carriedBytes, BUFFER_BYTES_MAX)));
                    measuredAt = at;
                    measuredAtNs += passedNs;
                }
            }
        }
    }

    private void readAnswer(InputStream in) throws IOException {
        String head = line.network(() -> readHead(in));
        Matcher status = STATUS.matcher(head);
        if (!status.lookingAt()) {
            throw new UnavailableException("the answer is not HTTP");
        }
        Matcher length = LENGTH.matcher(head);
        long lengthBytes = length.find() ? Long.parseLong(length.group(1)) : Long.MAX_VALUE;
        int code = Integer.parseInt(status.group(1));
        if (code / 100 != 2) {
            throw Exchange.failure(code, lengthBytes == 0 ? null : line.json(in, lengthBytes));
        }
        line.json(in, lengthBytes);
    }

    private static String readHead(InputStream in) throws IOException {
        StringBuilder head = new StringBuilder();
        while (head.indexOf("\r\n\r\n", head.length() - 4) < 0) {
            int letter = in.read();
            if (letter < 0 || head.length() == HEAD_BYTES_MAX) {
                throw new ProtocolException("the upload ended without an answer");
            }
            head.append((char) letter);
        }
        return head.toString();
    }

    /** The wait ends, because a silent line is cut. */
    private static void await(FutureTask<Void> answer) throws IOException {
        try {
            answer.get();
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for the cluster");
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof IOException) {
                throw (IOException) failure.getCause();
            }
            throw new IllegalStateException("could not read the node's answer", failure.getCause());
        }
    }
}

package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import javax.net.ssl.HttpsURLConnection;

/** One HTTP request, on a line of its own. */
final class Exchange implements AutoCloseable {
    private final Course course;
    private final Line line;
    private final HttpsURLConnection http;

    Exchange(Course course, String verb, String path, String... headers) throws IOException {
        this.course = course;
        line = new Line(course);
        try {
            // A machine's proxy is for its browser.
            URI address = URI.create("https://" + line.authority() + path);
            http = (HttpsURLConnection) address.toURL().openConnection(Proxy.NO_PROXY);
        } catch (IOException | IllegalArgumentException wrong) {
            line.close();
            throw wrong;
        }
        http.setSSLSocketFactory(line);
        http.setInstanceFollowRedirects(false);
        http.setRequestMethod(verb);
        http.setDoOutput(!verb.equals("GET"));
        http.setRequestProperty("Connection", "close");
        for (int index = 0; index < headers.length; index += 2) {
            http.setRequestProperty(headers[index], headers[index + 1]);
        }
    }

    JsonNode post(byte[] json) throws IOException {
        http.setRequestProperty("Content-Type", "application/json");
        line.write(line.network(http::getOutputStream), json, json.length);
        return line.json(body(), Long.MAX_VALUE);
    }

    /** The body of a success. */
    InputStream body() throws IOException {
        int status = line.network(http::getResponseCode);
        if (status / 100 != 2) {
            InputStream error = http.getErrorStream();
            throw failure(status, error == null ? null : line.json(error, Long.MAX_VALUE));
        }
        course.district.noteTold(http.getHeaderField(District.HEADER));
        return line.network(http::getInputStream);
    }

    int read(InputStream body, byte[] piece) throws IOException {
        return line.network(() -> body.read(piece));
    }

    @Override
    public void close() {
        line.close();
    }

    /** {@code error} is null if the answer has no body. */
    static IOException failure(int status, JsonNode error) {
        if (error == null || !error.has("reason")) {
            return new UnavailableException("HTTP status " + status);
        }
        return new RefusedException(error);
    }
}

package strongroom;

import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.URI;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;

/**
 * One TLS connection, which another thread cuts if it stands still: Java has no timeout for writes, and closing TLS
 * waits for them. Only faults of the network are an UnavailableException.
 */
final class Line extends SSLSocketFactory implements AutoCloseable {
    static final int PIECE_BYTES = 64 << 10;
    private static final int ANSWER_BYTES_MAX = 32 << 20;
    private static final ScheduledThreadPoolExecutor WATCH = new ScheduledThreadPoolExecutor(1, work -> {
        Thread thread = new Thread(work, "strongroom-deadlines");
        thread.setDaemon(true);
        return thread;
    });

    private final Course course;
    /** The name in the node's certificate, which need not be its address. */
    private final String name;
    private final URI node;
    private final SSLSocketFactory tls;
    private final Socket socket;
    private final Future<?> watch;

    interface Step<T> {
        T run() throws IOException;
    }

    Line(Course course) {
        this.course = course;
        node = URI.create("https://" + course.endpoint);
        // A node's certificate carries the host by which the cluster names it.
        boolean isRenamed = course.context.serverName != null && course.context.endpoints.contains(course.endpoint);
        name = isRenamed ? course.context.serverName : node.getHost();
        tls = course.context.tls.getSocketFactory();
        socket = new Socket(Proxy.NO_PROXY) {
            /** The URL has the name, and not the address. */
            @Override
            public void connect(SocketAddress named, int timeoutMs) throws IOException {
                super.connect(new InetSocketAddress(node.getHost(), node.getPort()), timeoutMs);
                setKeepAlive(true);
            }
        };
        course.moved(0);
        Thread caller = Thread.currentThread();
        watch = WATCH.scheduleWithFixedDelay(() -> {
            if (course.isSilent() || caller.isInterrupted()) {
                cut();
            }
        }, 200, 200, TimeUnit.MILLISECONDS);
    }

    String authority() {
        return name + ":" + node.getPort();
    }

    /** Connects without HttpsURLConnection, and checks the node's name as that would. */
    Socket connect() throws IOException {
        socket.connect(InetSocketAddress.createUnresolved(name, node.getPort()), 0);
        socket.setTcpNoDelay(true);
        // A URL has an IPv6 address in brackets, and a certificate without.
        SSLSocket secure = (SSLSocket) tls.createSocket(socket, name.replaceAll("[\\[\\]]", ""), node.getPort(), true);
        SSLParameters parameters = secure.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        secure.setSSLParameters(parameters);
        secure.startHandshake();
        return secure;
    }

    void limitBuffer(int bytes) throws UnavailableException {
        network(() -> {
            socket.setSendBufferSize(bytes);
            return null;
        });
    }

    void write(OutputStream body, byte[] piece, int count) throws UnavailableException {
        network(() -> {
            body.write(piece, 0, count);
            return null;
        });
    }

    /** Reads an answer to its end, or until it has this length. */
    JsonNode json(InputStream body, long lengthBytes) throws IOException {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        byte[] piece = new byte[PIECE_BYTES];
        for (int count; all.size() < lengthBytes && (count = network(() -> body.read(piece))) >= 0; ) {
            all.write(piece, 0, count);
            require(all.size() <= ANSWER_BYTES_MAX, "the node's answer is larger than 32 MiB");
        }
        // Unlike readTree, this fails on an answer that broke off before its first byte.
        return network(() -> Nodes.JSON.readValue(all.toByteArray(), ObjectNode.class));
    }

    <T> T network(Step<T> step) throws UnavailableException {
        try {
            T result = step.run();
            course.moved(0);
            return result;
        } catch (IOException failure) {
            String silent = "nothing moved for " + TimeUnit.NANOSECONDS.toSeconds(course.silenceNs) + " s";
            throw new UnavailableException(course.isSilent() ? silent : failure.toString());
        }
    }

    @Override
    public void close() {
        watch.cancel(false);
        cut();
    }

    void cut() {
        try {
            socket.close();
        } catch (IOException failure) {
            Logger.getLogger("strongroom").fine("could not close a connection: " + failure);
        }
    }

    /** HttpsURLConnection connects this plain socket, and then asks for TLS over it. */
    @Override
    public Socket createSocket() {
        return socket;
    }

    @Override
    public Socket createSocket(Socket plain, String host, int port, boolean closesPlain) throws IOException {
        return tls.createSocket(plain, host, port, closesPlain);
    }

    @Override
    public Socket createSocket(String host, int port) throws IOException {
        throw broken();
    }

    @Override
    public Socket createSocket(InetAddress host, int port) throws IOException {
        throw broken();
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress local, int localPort) throws IOException {
        throw broken();
    }

    @Override
    public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort) throws IOException {
        throw broken();
    }

    @Override
    public String[] getDefaultCipherSuites() {
        return tls.getDefaultCipherSuites();
    }

    @Override
    public String[] getSupportedCipherSuites() {
        return tls.getSupportedCipherSuites();
    }

    /** HttpsURLConnection asks for a second socket when the first has failed. Nobody could cut that one. */
    private static IOException broken() {
        return new IOException("the connection is broken");
    }
}

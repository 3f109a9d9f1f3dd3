package strongroom;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.URI;
import java.util.logging.Logger;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;

/** One TLS connection that another thread can cut. Java has no timeout for writes, and closing TLS waits for them. */
final class Line extends SSLSocketFactory {
    private final SSLSocketFactory tls;
    private final Socket socket;

    Line(SSLContext context, URI node) {
        tls = context.getSocketFactory();
        socket = new Socket(Proxy.NO_PROXY) {
            /** The URL has the name in the node's certificate, which need not be its address. */
            @Override
            public void connect(SocketAddress named, int timeoutMs) throws IOException {
                super.connect(new InetSocketAddress(node.getHost(), node.getPort()), timeoutMs);
                setKeepAlive(true);
            }
        };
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

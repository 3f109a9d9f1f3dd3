package strongroom;

import java.io.IOException;

/** No node made progress within the client's patience. */
public final class UnavailableException extends IOException {
    private static final long serialVersionUID = 1;

    UnavailableException(String message) {
        super(message);
    }
}

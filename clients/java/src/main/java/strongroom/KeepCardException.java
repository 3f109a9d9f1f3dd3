package strongroom;

import java.io.IOException;

/** A file has changed, the cluster has lost an item, or the camera is sealed as a suspected secret. */
public final class KeepCardException extends IOException {
    private static final long serialVersionUID = 1;

    KeepCardException(String message) {
        super(message);
    }
}

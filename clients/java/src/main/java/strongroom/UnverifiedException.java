package strongroom;

import java.io.IOException;

/** A receipt, a copy or a text to sign is not what it should be. */
public final class UnverifiedException extends IOException {
    private static final long serialVersionUID = 1;

    UnverifiedException(String message) {
        super(message);
    }

    static void require(boolean isTrue, String otherwise) throws UnverifiedException {
        if (!isTrue) {
            throw new UnverifiedException(otherwise);
        }
    }
}

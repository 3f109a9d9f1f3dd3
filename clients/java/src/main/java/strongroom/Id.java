package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Base64;
import java.util.Locale;
import org.bouncycastle.util.encoders.Hex;

/** The id of an item or a session. It prints as hex. */
public final class Id {
    private final String hex;

    private Id(String hex) {
        this.hex = hex;
    }

    public static Id of(String hex) {
        if (!hex.matches("[0-9a-fA-F]{32}")) {
            throw new IllegalArgumentException("an id has 32 hex digits or 16 bytes, and '" + hex + "' has not");
        }
        return new Id(hex.toLowerCase(Locale.ROOT));
    }

    public static Id of(byte[] bytes) {
        return of(Hex.toHexString(bytes));
    }

    /** From a field of an answer, which is base64, or of a webhook, which is hex. */
    public static Id of(JsonNode field) {
        String text = field.asText();
        return text.endsWith("==") ? of(Base64.getDecoder().decode(text)) : of(text);
    }

    public byte[] bytes() {
        return Hex.decode(hex);
    }

    @Override
    public String toString() {
        return hex;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Id && hex.equals(((Id) other).hex);
    }

    @Override
    public int hashCode() {
        return hex.hashCode();
    }
}

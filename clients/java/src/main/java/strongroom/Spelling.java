package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Base64;
import java.util.StringJoiner;

/** JSON and base64 have many spellings of one value. A cluster issues receipts in this one. */
final class Spelling {
    private static final String READABLE =
            "format cluster trial item file_name size_bytes blake3 sha256 sealed_at device unit";
    private static final String EVIDENCE = "record salt leaf tlog_proof tlog_policy";

    private Spelling() {}

    static byte[] receipt(JsonNode form) {
        StringJoiner changes = new StringJoiner(",\n", "[\n", "\n  ]").setEmptyValue("[]");
        for (JsonNode change : form.path("voter_changes")) {
            changes.add("    {\n" + fields(change, EVIDENCE, "      ") + "\n    }");
        }
        String seal = fields(form, READABLE + " " + EVIDENCE, "  ");
        return ("{\n" + seal + ",\n  \"voter_changes\": " + changes + "\n}\n").getBytes(UTF_8);
    }

    static byte[] base64(String text) {
        byte[] content = Base64.getDecoder().decode(text);
        if (!Base64.getEncoder().encodeToString(content).equals(text)) {
            throw new IllegalArgumentException("a field is not in standard base64");
        }
        return content;
    }

    private static String fields(JsonNode form, String names, String indent) {
        StringJoiner lines = new StringJoiner(",\n");
        for (String name : names.split(" ")) {
            String value = form.path(name).asText();
            lines.add(indent + quoted(name) + ": " + (name.matches("trial|size_bytes") ? value : quoted(value)));
        }
        return lines.toString();
    }

    /** Jackson would write the hex digits of an escape in capitals. */
    private static String quoted(String text) {
        StringBuilder quoted = new StringBuilder("\"");
        for (char letter : text.toCharArray()) {
            int escape = "\"\\\b\f\n\r\t".indexOf(letter);
            if (escape >= 0) {
                quoted.append('\\').append("\"\\bfnrt".charAt(escape));
            } else if (letter < ' ') {
                quoted.append(String.format("\\u%04x", (int) letter));
            } else {
                quoted.append(letter);
            }
        }
        return quoted.append('"').toString();
    }
}

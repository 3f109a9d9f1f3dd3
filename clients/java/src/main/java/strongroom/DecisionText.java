package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.stream.Collectors;

/** The node's text for a decision. It is signed only if it says exactly what the caller means. */
final class DecisionText {
    /** What follows cluster, key and time, which are checked already. */
    final List<String> lines;
    private final Identity signer;
    private final long timeMs = System.currentTimeMillis();
    private final String text;

    DecisionText(Nodes nodes, String method, JsonNode command) throws IOException {
        String key = command.path("idempotencyKey").asText();
        if (key.isEmpty()) {
            throw new IllegalArgumentException("a decision needs an idempotencyKey: begin it with Client.command()");
        }
        signer = nodes.context.identity;
        text = nodes.call("identity.v1.IdentityService/ShowDecisionText", Client.message()
                .put("call", Nodes.path(method))
                .put("requestJson", Nodes.JSON.writeValueAsString(command))
                .put("signedUnixMs", timeMs)).path("text").asText();
        List<String> head = Arrays.asList(
                "strongroom assent v1", "cluster " + nodes.context.cluster, "key " + key, "time " + timeMs);
        lines = new ArrayList<>(Arrays.asList(text.split("\n", -1)));
        String rest = lines.remove(lines.size() - 1);
        require(rest.isEmpty(), "nothing was signed: the node's text does not end with a line feed");
        if (!text.isEmpty()) {
            compare(lines.subList(0, Math.min(head.size(), lines.size())), head);
            lines.subList(0, head.size()).clear();
        }
    }

    /** Returns the header's name and value, or nothing if the call needs no signature. */
    String[] sign(List<String> meant) throws IOException {
        if (text.isEmpty()) {
            return new String[0];
        }
        compare(lines, meant.stream().map(line -> line.replaceAll("[\r\n]", " ")).collect(Collectors.toList()));
        try {
            byte[] signature = signer.sign(text.getBytes(UTF_8));
            byte[] assent = ByteBuffer.allocate(Long.BYTES + signature.length).putLong(timeMs).put(signature).array();
            return new String[] {"strongroom-assent-bin", Base64.getEncoder().encodeToString(assent)};
        } catch (GeneralSecurityException failure) {
            throw new IOException("could not sign with the identity's key", failure);
        }
    }

    private static void compare(List<String> found, List<String> meant) throws UnverifiedException {
        for (int index = 0; index < Math.max(found.size(), meant.size()); index++) {
            String theirs = index < found.size() ? "'" + found.get(index) + "'" : "no line";
            String ours = index < meant.size() ? "'" + meant.get(index) + "'" : "no line";
            require(theirs.equals(ours),
                    "nothing was signed: the node's text has " + theirs + " where you mean " + ours);
        }
    }
}

package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.bouncycastle.util.encoders.Hex;

/**
 * Calls the cluster of a context file as one of its identities. Threads may share it, and it holds nothing open.
 * Messages are those of the JSON API, where bytes are base64 and 64-bit numbers are strings.
 */
public final class Client {
    private static final String REQUESTS = "request.v1.RequestService/";
    private static final long POLL_MS = 1000;

    final Nodes nodes;

    public Client(Path context, String identity) throws IOException {
        this(context, identity, null);
    }

    /**
     * A protected key opens with {@code passphrase}. If that is null, it opens with the first line of the file that the
     * variable STRONGROOM_KEY_PASSPHRASE_FILE names.
     */
    public Client(Path context, String identity, String passphrase) throws IOException {
        this(context, identity, passphrase, Duration.ofSeconds(30), Duration.ofSeconds(600));
    }

    /**
     * After {@code silence} without a sign of life it turns to another node. After {@code patience} without progress at
     * any node it throws {@link UnavailableException}.
     */
    public Client(Path context, String identity, Duration silence, Duration patience) throws IOException {
        this(context, identity, null, silence, patience);
    }

    public Client(Path context, String identity, String passphrase, Duration silence, Duration patience)
            throws IOException {
        nodes = new Nodes(new Context(context, identity, passphrase), silence, patience);
    }

    /** An empty message, for a call that only reads. */
    public static ObjectNode message() {
        return Nodes.JSON.createObjectNode();
    }

    /** A message with a new idempotency key, by which a repeated call takes effect once. */
    public static ObjectNode command() {
        return message().put("idempotencyKey", Nodes.newKey());
    }

    /** Makes any unsigned call that is no stream, such as {@code hold.v1.HoldService/ListHolds}. */
    public JsonNode call(String method, JsonNode message) throws IOException {
        return nodes.call(method, message);
    }

    /** What a node would have you sign, from the line "act" on. A person must read it before {@link #decide}. */
    public List<String> decisionLines(String method, JsonNode command) throws IOException {
        return new DecisionText(nodes, method, command).lines;
    }

    /** Signs and makes any signed call, if its text has exactly these lines from the line "act" on. */
    public JsonNode decide(String method, JsonNode command, List<String> lines) throws IOException {
        return nodes.call(method, command, new DecisionText(nodes, method, command).sign(lines));
    }

    /** Asks for a copy. {@code fields} fills in the agency's form, which always has "reason". */
    public JsonNode requestCopy(List<Id> items, Map<String, String> fields) throws IOException {
        ObjectNode asking = command().put("act", "ACT_COPY");
        ArrayNode ids = asking.putArray("itemIds");
        items.forEach(item -> ids.add(item.bytes()));
        fields.forEach(asking.putObject("fields")::put);
        return call(REQUESTS + "SubmitRequest", asking).path("request");
    }

    public JsonNode showRequest(String requestId) throws IOException {
        JsonNode shown = call(REQUESTS + "ShowRequest", message().put("requestId", requestId)).path("request");
        String found = shown.path("requestId").asText();
        require(found.equals(requestId), "the node shows " + found + " in place of " + requestId);
        return shown;
    }

    /** Approves a request as the approver has seen it. */
    public JsonNode approve(JsonNode shown) throws IOException {
        String requestId = shown.path("requestId").asText();
        List<String> lines = new ArrayList<>(Arrays.asList(
                "act request.approve",
                "request " + requestId,
                "requester " + shown.path("requester").asText(),
                "asks-for " + shown.path("act").asText().replace("ACT_", "").toLowerCase(Locale.ROOT)));
        shown.path("itemIds").forEach(item -> lines.add("item " + Id.of(item)));
        // Nodes sort names by their UTF-8, and Java by their UTF-16.
        Map<String, String> names = new TreeMap<>();
        JsonNode fields = shown.path("fields");
        fields.fieldNames().forEachRemaining(name -> names.put(Hex.toHexString(name.getBytes(UTF_8)), name));
        names.values().forEach(name -> lines.add("field " + name + " " + fields.path(name).asText()));
        return decide(REQUESTS + "ApproveRequest", command().put("requestId", requestId), lines).path("request");
    }

    /** Writes verified copies and their receipts. It spends one use of the request. */
    public List<Path> download(String requestId, Path folder) throws IOException {
        return download(requestId, folder, Collections.emptyMap());
    }

    /** {@code registered} fills in the register's fields. */
    public List<Path> download(String requestId, Path folder, Map<String, String> registered) throws IOException {
        Durable.createFolder(folder);
        try (Download download = new Download(nodes, requestId, registered)) {
            return download.into(folder);
        }
    }

    /** Gives the reader each event after a cursor, and waits for more until it returns false. "" is the beginning. */
    public void events(String after, Predicate<JsonNode> reader) throws IOException {
        for (String cursor = after; ; ) {
            JsonNode page = call("event.v1.EventService/ListEvents", message().put("after", cursor));
            for (JsonNode event : page.path("events")) {
                if (!reader.test(event)) {
                    return;
                }
            }
            cursor = page.path("cursor").asText();
            if (page.path("caughtUp").asBoolean()) {
                Nodes.pause(POLL_MS);
            }
        }
    }
}

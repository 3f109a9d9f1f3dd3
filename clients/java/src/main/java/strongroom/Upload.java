package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.bouncycastle.util.encoders.Hex;

/**
 * One file into the cluster. A note on disk holds its idempotency key, and later its item, so a new process resumes.
 * Losing the note only costs sending again: the cluster knows a camera's bytes, and answers with their item.
 */
final class Upload {
    private static final String SERVICE = "ingest.v1.IngestService/";
    /** The upload under a key is gone, or has bytes that the file no longer has. */
    private static final String[] STALE =
            {"UPLOAD_EXPIRED", "NOT_FOUND", "IDEMPOTENCY_KEY_REUSED", "DIGEST_MISMATCH", "ORIGINAL_IMMUTABLE"};

    private final Nodes nodes;
    private final Path state;
    private final Source source;
    private final ObjectNode original;
    private final Path note;

    Upload(Nodes nodes, Path state, Source source, ObjectNode original) {
        this.nodes = nodes;
        this.state = state;
        this.source = source;
        this.original = original;
        // A card comes back under another path, so the path is no part of the name.
        byte[] name = Sha256.of(source.sha256, (nodes.context.cluster + original).getBytes(UTF_8));
        note = state.resolve("uploads").resolve(Hex.toHexString(name));
    }

    Receipt run() throws IOException {
        Receipt known = storedBefore();
        Receipt receipt = known == null ? store() : known;
        require(receipt.isOf(source.sha256), "the receipt is of other bytes than " + source.path);
        Durable.put(state.resolve("receipts").resolve(receipt.item + ".receipt"), receipt.content());
        Durable.put(note, ("item " + receipt.item).getBytes(UTF_8));
        return receipt;
    }

    /** Has the cluster read every chunk of an item from its disks. Returns null if it cannot. */
    static Receipt readBack(Nodes nodes, Id item) throws IOException {
        JsonNode asking = Client.message().put("itemId", item.bytes()).put("checkStored", true);
        JsonNode answer = nodes.call(SERVICE + "FetchReceipt", asking);
        if (answer.path("lost").asBoolean()) {
            return null;
        }
        return Receipt.ofItem(nodes.context, item, answer.path("receipt").binaryValue());
    }

    /** A restored cluster may lack what it gave a receipt for, so the note alone is never believed. */
    private Receipt storedBefore() throws IOException {
        String item = noted("item");
        if (item == null) {
            return null;
        }
        try {
            Receipt receipt = readBack(nodes, Id.of(item));
            if (receipt == null) {
                original.put("recoversItemId", Id.of(item).bytes());
            }
            return receipt;
        } catch (RefusedException refusal) {
            if (!RefusedException.is(refusal, "NOT_FOUND")) {
                throw refusal;
            }
            return null;
        }
    }

    private Receipt store() throws IOException {
        String key = noted("key");
        try {
            return sendAndSeal(key == null ? newKey() : key);
        } catch (RefusedException refusal) {
            if (!RefusedException.is(refusal, STALE)) {
                throw refusal;
            }
            return sendAndSeal(newKey());
        }
    }

    private String noted(String kind) throws IOException {
        String text = Files.exists(note) ? new String(Files.readAllBytes(note), UTF_8) : "";
        return text.matches(kind + " [0-9a-f]{32}") ? text.substring(kind.length() + 1) : null;
    }

    private String newKey() throws IOException {
        String key = Nodes.newKey();
        Durable.put(note, ("key " + key).getBytes(UTF_8));
        return key;
    }

    private Receipt sendAndSeal(String key) throws IOException {
        Id opened = nodes.retry(course -> sendRest(course, key));
        source.checkUnchanged();
        JsonNode answer = nodes.call(SERVICE + "Seal", Client.message()
                .put("idempotencyKey", key + "-seal")
                .put("itemId", opened.bytes())
                .put("sizeBytes", source.sizeBytes)
                .put("sha256", source.sha256));
        // It is another item than was opened if the cluster had the recording already.
        Id item = Id.of(answer.path("itemId"));
        if (answer.path("receipt").asText().isEmpty()) {
            answer = nodes.call(SERVICE + "FetchReceipt", Client.message().put("itemId", item.bytes()));
        }
        return Receipt.ofItem(nodes.context, item, answer.path("receipt").binaryValue());
    }

    private Id sendRest(Course course, String key) throws IOException {
        ObjectNode opening = Client.message().put("idempotencyKey", key).put("sizeBytes", source.sizeBytes);
        JsonNode opened = course.call(SERVICE + "OpenUpload", opening.set("original", original));
        Id item = Id.of(opened.path("itemId"));
        if (!opened.path("sealed").asBoolean()) {
            // A range cannot be empty, and the node passes over what it has already.
            long start = Math.max(0, Math.min(opened.path("committedBytes").asLong(), source.sizeBytes - 1));
            Put.send(course, item, source, start);
        }
        return item;
    }
}

package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Copies out what a request grants. A copy is ITEM.part until it agrees with its verified receipt. */
final class Download implements AutoCloseable {
    private static final String SERVICE = "access.v1.AccessService/";

    private final Nodes nodes;
    private final Id session;
    private final JsonNode items;
    private boolean isComplete;

    Download(Nodes nodes, String requestId, Map<String, String> registered) throws IOException {
        this.nodes = nodes;
        ObjectNode beginning = Client.command().put("requestId", requestId).put("withoutReceipts", true);
        registered.forEach(beginning.putObject("registered")::put);
        JsonNode begun = nodes.call(SERVICE + "BeginCopyOut", beginning);
        session = Id.of(begun.path("sessionId"));
        items = begun.path("items");
    }

    List<Path> into(Path folder) throws IOException {
        List<Path> copies = new ArrayList<>();
        for (JsonNode item : items) {
            copies.add(receive(Id.of(item.path("itemId")), folder));
        }
        isComplete = true;
        return copies;
    }

    @Override
    public void close() throws IOException {
        JsonNode ending = Client.command().put("sessionId", session.bytes()).put("complete", isComplete);
        nodes.call(SERVICE + "EndSession", ending);
    }

    private Path receive(Id item, Path folder) throws IOException {
        Receipt receipt = Receipt.ofItem(nodes.context, item, nodes.retry(course -> fetchReceipt(course, item)));
        Path draft = nodes.retry(course -> readRest(course, receipt, folder.resolve(item + ".part")));
        if (!receipt.isOf(Sha256.of(draft))) {
            Files.delete(draft);
            throw new UnverifiedException("the copy of " + item + " is not the original: download it again");
        }
        // Cameras use their names again and again, and a name from elsewhere must not lead out of the folder.
        String name = item + receipt.fileName.replaceFirst("(?s).*?(\\.[A-Za-z0-9]{1,8})?\\z", "$1");
        Durable.put(folder.resolve(name + ".receipt"), receipt.content());
        Durable.rename(draft, folder.resolve(name));
        return folder.resolve(name);
    }

    private byte[] fetchReceipt(Course course, Id item) throws IOException {
        ObjectNode asking = Client.message().put("sessionId", session.bytes());
        asking.putArray("itemIds").add(item.bytes());
        JsonNode listed = course.call(SERVICE + "ListReceipts", asking);
        if (listed.path("beginnings").path(0).asText().isEmpty()) {
            throw new UnavailableException("the receipt is not yet cosigned");
        }
        ByteArrayOutputStream receipt = new ByteArrayOutputStream();
        receipt.write(listed.path("beginnings").path(0).binaryValue());
        receipt.write(listed.path("sharedEnd").binaryValue());
        return receipt.toByteArray();
    }

    private Path readRest(Course course, Receipt receipt, Path draft) throws IOException {
        try (OutputStream file = Files.newOutputStream(draft, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            long at = Files.size(draft);
            if (at >= receipt.sizeBytes) {
                return draft;
            }
            String path = "/sessions/" + session + "/items/" + receipt.item;
            try (Exchange exchange = new Exchange(course, "GET", path, "Range", "bytes=" + at + "-")) {
                InputStream body = exchange.body();
                byte[] piece = new byte[Line.PIECE_BYTES];
                while (at < receipt.sizeBytes) {
                    int count = exchange.read(body, piece);
                    if (count < 0) {
                        throw new UnavailableException("the read ended early");
                    }
                    file.write(piece, 0, count);
                    at += count;
                    course.moved(at);
                }
            }
        }
        return draft;
    }
}

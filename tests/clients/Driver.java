import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import strongroom.Client;
import strongroom.Dock;
import strongroom.Docking;
import strongroom.Id;
import strongroom.Receipt;
import strongroom.Recording;

/** Does a job with the Java library for each line of JSON on stdin, as driver.py does with the Python package. */
public final class Driver {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String RELEASE = "hold.v1.HoldService/ReleaseHold";
    private static JsonNode job;
    private static Docking docking;

    public static void main(String[] arguments) throws IOException {
        BufferedReader jobs = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line; (line = jobs.readLine()) != null; ) {
            job = JSON.readTree(line);
            ObjectNode answer = Client.message();
            try {
                answer.putPOJO("done", run());
            } catch (IOException | IllegalArgumentException error) {
                answer.put("error", error.getClass().getSimpleName().replace("Exception", "") + ": " + error.getMessage());
            }
            System.out.println(JSON.writeValueAsString(answer));
        }
    }

    private static Object run() throws IOException {
        Duration silence = seconds("silence_s"), patience = seconds("patience_s");
        Client client = job.has("passphrase")
                ? new Client(path("context"), text("who"), text("passphrase"), silence, patience)
                : new Client(path("context"), text("who"), silence, patience);
        ObjectNode release = Client.command().put("holdId", text("hold")).put("reason", text("reason"));
        switch (text("job")) {
            case "take":
                List<Recording> card = new ArrayList<>();
                texts("files").forEach(file -> card.add(new Recording(Paths.get(file), time("start"), time("end"))));
                docking = new Dock(client, "U1", path("state")).take(text("device"), card);
                return docking.receipts().values().stream().map(receipt -> receipt.item.toString()).toArray();
            case "clear":
                return docking.clear().size();
            case "clear-with-secrets":
                return docking.includeSecrets().clear().size();
            case "finish":
                docking.finish(0);
                return null;
            case "verify":
                return Receipt.verify(text("receipt").getBytes(UTF_8), text("policies"), path("file")).item.toString();
            case "reissue":
                byte[] saved = job.path("receipt").binaryValue();
                return new String(Receipt.verify(saved, text("policies"), path("file")).content(), UTF_8);
            case "nodes":
                List<JsonNode> nodes = new ArrayList<>();
                while (nodes.size() < 3) {
                    nodes.add(client.call("identity.v1.IdentityService/WhoAmI", Client.message()).path("node"));
                }
                return nodes;
            case "request":
                List<Id> items = texts("items").stream().map(Id::of).collect(Collectors.toList());
                return client.requestCopy(items, Collections.singletonMap("reason", text("reason"))).path("requestId");
            case "approve":
                return client.approve(client.showRequest(text("request"))).path("missing");
            case "lines":
                return client.decisionLines(RELEASE, release);
            case "release":
                return client.decide(RELEASE, release, texts("lines")).path("hold").path("holdId");
            case "download":
                return client.download(text("request"), path("to")).stream().map(Path::toString).toArray();
            case "follow":
                List<String> cursors = new ArrayList<>();
                client.events(text("after"), event -> {
                    cursors.add(event.path("cursor").asText());
                    JsonNode item = event.path("itemIds").path(0);
                    return item.isMissingNode() || !Id.of(item).equals(Id.of(text("until")));
                });
                return cursors;
            default:
                throw new AssertionError(job);
        }
    }

    private static String text(String name) {
        return job.path(name).asText();
    }

    private static List<String> texts(String name) {
        return Arrays.asList(JSON.convertValue(job.path(name), String[].class));
    }

    private static Path path(String name) {
        return Paths.get(text(name));
    }

    private static Duration seconds(String name) {
        return Duration.ofSeconds(job.path(name).asLong());
    }

    private static Instant time(String name) {
        return job.hasNonNull(name) ? OffsetDateTime.parse(text(name)).toInstant() : null;
    }
}

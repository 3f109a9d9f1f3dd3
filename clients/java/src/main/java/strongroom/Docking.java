package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** A card that was taken. End it with {@link #clear} or {@link #finish}. One doubt keeps the whole card. */
public final class Docking {
    private static final String SERVICE = "station.v1.StationService/";
    private static final int BATCH_ITEMS_MAX = 1000;
    private static final String ENDED = "this docking has ended: call `take` again";

    final Map<Source, Receipt> stored = new LinkedHashMap<>();
    final List<Path> gone = new ArrayList<>();
    final List<Source> secrets = new ArrayList<>();
    private final Nodes nodes;
    private final String unit;
    private final String device;
    private final int count;
    private boolean includesSecrets;
    private boolean hasDeleted;
    private Integer recordedCount;
    private final String id = Nodes.newKey();
    private final long atMs;

    Docking(Nodes nodes, String unit, Camera camera, int count) {
        this.nodes = nodes;
        this.unit = unit;
        this.device = camera.device;
        this.atMs = camera.seenAtMs;
        this.count = count;
    }

    public Map<Path, Receipt> receipts() {
        Map<Path, Receipt> receipts = new LinkedHashMap<>();
        stored.forEach((source, receipt) -> receipts.put(source.path, receipt));
        return receipts;
    }

    /** The files whose items were disposed of or removed. They stay on the card, but see {@link #includeSecrets}. */
    public List<Path> gone() {
        return Collections.unmodifiableList(gone);
    }

    /** Has {@link #clear} and {@link #permit} also cover the files that were removed as state secrets. */
    public Docking includeSecrets() {
        includesSecrets = true;
        return this;
    }

    /** Gets the permit, deletes the files and finishes the docking. Returns what it has deleted. */
    public List<Path> clear() throws IOException {
        if (hasDeleted) {
            throw new KeepCardException(ENDED);
        }
        Clearable clearable = findClearable();
        List<Source> sources = clearable.sources;
        List<Path> paths = pathsOf(sources);
        // The register takes no second count, and must not get a clearing that will not happen.
        if (recordedCount != null && recordedCount != paths.size()) {
            throw new KeepCardException(ENDED);
        }
        recordClearing(clearable.itemIds);
        for (Source source : sources) {
            source.checkUnchanged();
            Files.delete(source.path);
        }
        for (Path folder : paths.stream().map(Path::getParent).collect(Collectors.toSet())) {
            Durable.syncFolder(folder);
        }
        finish(paths.size());
        hasDeleted = !paths.isEmpty();
        return paths;
    }

    /** Has the cluster read every item back and record the clearing. Returns the files that may be deleted now. */
    public List<Path> permit() throws IOException {
        Clearable clearable = findClearable();
        recordClearing(clearable.itemIds);
        return pathsOf(clearable.sources);
    }

    private Clearable findClearable() throws IOException {
        Map<Id, Path> paths = new LinkedHashMap<>();
        stored.forEach((source, receipt) -> paths.put(receipt.item, source.path));
        for (Id item : paths.keySet()) {
            if (Upload.readBack(nodes, item) == null) {
                throw new KeepCardException(
                        "the cluster has lost " + paths.get(item) + ": dock the camera again, which sends it again");
            }
        }
        List<Source> sources = new ArrayList<>(stored.keySet());
        for (Source source : includesSecrets ? secrets : Collections.<Source>emptyList()) {
            // A refusal may be about another file, so the cluster must know these very bytes as removed.
            JsonNode asking = Client.message().put("blake3", source.blake3());
            JsonNode known = nodes.call("holder.v1.HolderService/LookUpBytes", asking);
            if (known.path("standing").asText().equals("removed")) {
                paths.put(Id.of(known.path("itemId")), source.path);
                sources.add(source);
            }
        }
        for (Source source : sources) {
            source.compareAgain();
        }
        return new Clearable(sources, new ArrayList<>(paths.keySet()));
    }

    private void recordClearing(List<Id> itemIds) throws IOException {
        for (int first = 0; first < itemIds.size(); first += BATCH_ITEMS_MAX) {
            ObjectNode clearing = command();
            ArrayNode items = clearing.putArray("itemIds");
            itemIds.stream().skip(first).limit(BATCH_ITEMS_MAX).forEach(item -> items.add(item.bytes()));
            try {
                nodes.call(SERVICE + "ClearDevice", clearing);
            } catch (RefusedException refusal) {
                if (RefusedException.is(refusal, "WRONG_STATE")) {
                    // The camera may have been sealed since take, which this throws as KeepCardException.
                    new Camera(nodes, unit, device);
                }
                throw refusal;
            }
        }
    }

    /** Records the end of the docking, and how many files the dock has deleted. */
    public void finish(int deleted) throws IOException {
        nodes.call(SERVICE + "FinishDocking", command()
                .put("idempotencyKey", id + "-finish")
                .put("stationTimeUnixMs", atMs)
                .put("unIngested", count - stored.size() - gone.size())
                .put("deleted", deleted));
        recordedCount = deleted;
    }

    /** This comes before the uploads, because each seal reads the camera's clock from it. */
    void enter(Duration clockOffset) throws IOException {
        nodes.call("device.v1.DeviceService/DockDevice", command()
                .put("stationTimeUnixMs", atMs)
                .put("unIngested", count)
                .put("clockUnmeasured", clockOffset == null)
                .put("offsetMs", clockOffset == null ? 0 : clockOffset.toMillis())
                .put("against", "station"));
    }

    private static List<Path> pathsOf(List<Source> sources) {
        return sources.stream().map(source -> source.path).collect(Collectors.toList());
    }

    private ObjectNode command() {
        return Client.command().put("deviceId", device).put("dockingId", id);
    }

    /** The files that may go, and the ids of their items. */
    private static final class Clearable {
        final List<Source> sources;
        final List<Id> itemIds;

        Clearable(List<Source> sources, List<Id> itemIds) {
            this.sources = sources;
            this.itemIds = itemIds;
        }
    }

    /** Has the results follow the order in which the caller gave the files. */
    void putInOrder(Iterable<Path> paths) {
        Map<Path, Source> sources = new LinkedHashMap<>();
        stored.keySet().forEach(source -> sources.put(source.path, source));
        for (Path path : paths) {
            Source source = sources.get(path);
            if (source != null) {
                stored.put(source, stored.remove(source));
            } else if (gone.remove(path)) {
                gone.add(path);
            }
        }
    }
}

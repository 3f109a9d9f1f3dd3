package strongroom;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Takes the footage of cameras. */
public final class Dock {
    private static final String UNREGISTERED_REMEDY =
            "keep the card; have the camera registered (`strongroom device add`) and its footage released "
                    + "(`strongroom item release-quarantine`), then dock it again";

    private final Nodes nodes;
    private final String unit;
    private final Path state;

    /** {@code state} is a folder on the dock's own disk, for receipts and for notes of uploads. */
    public Dock(Client client, String unit, Path state) throws IOException {
        this.nodes = client.nodes;
        this.unit = unit;
        this.state = state;
        Durable.createFolder(state.resolve("uploads"));
        Durable.createFolder(state.resolve("receipts"));
    }

    /**
     * Records a docking and uploads all recordings of a card. After an exception or a crash, call it again.
     * A file that fails does not hold up the others: the first exception is thrown at the end.
     */
    public Docking take(String device, List<Recording> recordings) throws IOException {
        return take(device, recordings, null);
    }

    /** {@code clockOffset} is the camera's clock minus the dock's, or null if the dock has not measured it. */
    public Docking take(String device, List<Recording> recordings, Duration clockOffset) throws IOException {
        Map<Path, Recording> card = new LinkedHashMap<>();
        recordings.forEach(recording -> card.put(recording.path, recording));
        card.keySet().forEach(this::refuseOwnFile);
        Camera camera = new Camera(nodes, unit, device);
        Docking docking = new Docking(nodes, unit, camera, card.size());
        IOException first = null;
        try {
            docking.enter(clockOffset);
        } catch (RefusedException refusal) {
            // The footage of a camera that is not registered is still kept, in quarantine.
            first = refusal;
        }
        boolean isEntered = first == null;
        Map<Path, IOException> notTaken = new LinkedHashMap<>();
        // A companion takes its unit from its film, so films go first.
        List<Recording> inTurn = new ArrayList<>(card.values());
        inTurn.sort(Comparator.comparing(recording -> !recording.isFootage()));
        for (Recording recording : inTurn) {
            Source source = null;
            try {
                source = new Source(recording.path);
                docking.stored.put(source, upload(camera, recording, source));
            } catch (UnavailableException | InterruptedIOException outage) {
                throw outage;
            } catch (IOException failure) {
                if (RefusedException.is(failure, "DISPOSED", "REMOVED")) {
                    docking.gone.add(recording.path);
                    if (RefusedException.is(failure, "REMOVED")) {
                        docking.secrets.add(source);
                    }
                    continue;
                }
                notTaken.put(recording.path, failure);
                if (RefusedException.is(failure, "PRINCIPAL_REVOKED")) {
                    break;
                }
            }
        }
        // Results and exceptions follow the order in which the caller gave the files.
        docking.putInOrder(card.keySet());
        for (Path path : card.keySet()) {
            IOException failure = notTaken.get(path);
            if (failure != null) {
                first = first == null ? failure : first;
                first.addSuppressed(new IOException("not taken: " + path + ": " + failure));
            }
        }
        if (first == null) {
            return docking;
        }
        if (isEntered) {
            try {
                docking.finish(0);
            } catch (IOException failure) {
                first.addSuppressed(failure);
            }
        } else if (RefusedException.is(first, "NOT_FOUND") && !docking.stored.isEmpty()) {
            String outcome = docking.stored.size() + " of " + card.size() + " files are stored, in quarantine";
            throw ((RefusedException) first).explained(outcome, UNREGISTERED_REMEDY);
        }
        throw first;
    }

    /** Uploads one file without a docking. Its receipt alone is no reason to delete it. */
    public Receipt upload(String device, Recording recording) throws IOException {
        refuseOwnFile(recording.path);
        return upload(new Camera(nodes, unit, device), recording, new Source(recording.path));
    }

    /** A state folder on the card would have its receipts sealed as footage, and then deleted. */
    private void refuseOwnFile(Path path) {
        Path own = state.toAbsolutePath().normalize();
        Path file = path.normalize();
        if (file.startsWith(own.resolve("uploads")) || file.startsWith(own.resolve("receipts"))) {
            throw new IllegalArgumentException(
                    path + " is the dock's own file, and no recording: keep the state folder off the card");
        }
    }

    private Receipt upload(Camera camera, Recording recording, Source source) throws IOException {
        return new Upload(nodes, state, source, recording.describe(camera.device, unit, source.sizeBytes)).run();
    }
}

package strongroom;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.file.Path;
import java.time.Instant;

/** What a dock says of a file on a camera. No time is ever taken from the dock's own clock. */
public final class Recording {
    final Path path;
    private final ObjectNode original = Client.message();
    private final ObjectNode facts = original.putObject("facts");
    private final ObjectNode labels = original.putObject("labels");

    /** The times are by the camera's clock, or null if they are unknown. */
    public Recording(Path path, Instant start, Instant end) {
        if (start == null && end != null) {
            throw new IllegalArgumentException(path + " has an end but no start: give both, only the start, or neither");
        }
        this.path = path.toAbsolutePath();
        byte[] nameBytes = FileName.bytes(path);
        if (!FileName.isUtf8(nameBytes)) {
            original.put("fileNameBytes", nameBytes);
        }
        String name = FileName.readable(nameBytes);
        String type = name.matches("(?is).*\\.(mp4|mov|avi)") ? "video"
                : name.matches("(?is).*\\.(wav|mp3|aac)") ? "audio"
                : name.matches("(?is).*\\.(jpg|jpeg|png)") ? "photo" : "";
        // The cluster takes 0 for a time that cannot be true, and an end at the start for an unknown length.
        long startMs = start == null ? 0 : start.toEpochMilli();
        original.put("fileName", name)
                .put("mediaType", type)
                .put("recordedStartUnixMs", startMs)
                .put("recordedEndUnixMs", end == null ? startMs : end.toEpochMilli());
        facts.put("startSource", start == null ? "unknown" : "typed")
                .put("lengthSource", end == null ? "unknown" : "typed")
                .put("typeSource", type.isEmpty() ? "unknown" : "name");
    }

    /** One of video, audio, photo and document. Without it, a common ending of the name decides. */
    public Recording mediaType(String type) {
        original.put("mediaType", type);
        facts.put("typeSource", "typed");
        return this;
    }

    public Recording activity(String activity) {
        original.put("activityId", activity);
        return this;
    }

    public Recording label(String name, String value) {
        labels.put(name, value);
        return this;
    }

    /** Whether it is a film, a sound or a photo, and so cannot be another file's companion. */
    boolean isFootage() {
        return original.path("mediaType").asText().matches("video|audio|photo");
    }

    ObjectNode describe(String device, String unit, long sizeBytes) {
        ObjectNode described = original.deepCopy().put("deviceId", device).put("unitId", unit);
        if (sizeBytes == 0 && original.path("mediaType").asText().matches("video|audio")) {
            ((ObjectNode) described.get("facts")).putArray("findings").add("UNFINISHED");
        }
        return described;
    }
}

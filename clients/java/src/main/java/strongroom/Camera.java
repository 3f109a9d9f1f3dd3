package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.text.Normalizer;
import java.util.Locale;

/** Which camera a dock means, by the cluster's register. */
final class Camera {
    final String device;
    /** By the cluster's clock. The register passes over a docking that seems older than its last entry. */
    final long seenAtMs;

    /** Finds a camera by its name or one of its numbers, and refuses one that may be a suspected secret. */
    Camera(Nodes nodes, String unit, String said) throws IOException {
        JsonNode named = null;
        String numbered = said;
        boolean isLikeSecret = false;
        JsonNode page;
        String token = "";
        do {
            JsonNode asking = Client.message().put("unitId", unit).put("pageSize", 1000).put("pageToken", token);
            page = nodes.call("station.v1.StationService/ListRoster", asking);
            for (JsonNode one : page.path("devices")) {
                String name = one.path("deviceId").asText();
                boolean isSealed = one.path("sealed").asBoolean();
                named = name.equals(said) ? one : named;
                isLikeSecret |= isSealed && outline(name).equals(outline(said));
                for (JsonNode number : one.path("numbers")) {
                    numbered = number.asText().equalsIgnoreCase(said) ? name : numbered;
                    isLikeSecret |= isSealed && outline(number.asText()).equals(outline(said));
                }
            }
            token = page.path("nextPageToken").asText();
        } while (!token.isEmpty());
        if (named == null ? isLikeSecret : named.path("sealed").asBoolean()) {
            throw new KeepCardException(said + " is sealed as a suspected state secret: hand it to the secrecy office");
        }
        device = named == null ? numbered : said;
        seenAtMs = page.path("nowUnixMs").asLong();
    }

    /** Letters and digits only, because the cluster also takes other spellings of a name. */
    private static String outline(String name) {
        String plain = Normalizer.normalize(name, Normalizer.Form.NFKC);
        return plain.replaceAll("[^\\p{L}\\p{N}]", "").toUpperCase(Locale.ROOT);
    }
}

package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Which camera a dock means, by the cluster's register. */
final class Camera {
    /** What a station puts before a serial number, in capitals. */
    private static final String SERIAL_PREFIX = "USB-";

    final String device;
    /** By the cluster's clock. The register passes over a docking that seems older than its last entry. */
    final long seenAtMs;

    /** Finds a camera by its name or one of its numbers, and refuses one that may be a suspected secret. */
    Camera(Nodes nodes, String unit, String said) throws IOException {
        String whole = inCapitals(said);
        String serial = whole.startsWith(SERIAL_PREFIX) ? whole.substring(SERIAL_PREFIX.length()) : whole;
        JsonNode named = null;
        List<String> spelt = new ArrayList<>();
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
                if (folded(name).equals(folded(said))) {
                    spelt.add(name);
                }
                isLikeSecret |= isSealed && resembles(name, said, serial);
                for (JsonNode number : one.path("numbers")) {
                    String registered = inCapitals(number.asText());
                    numbered = registered.equals(serial) || registered.equals(whole) ? name : numbered;
                    isLikeSecret |= isSealed && resembles(number.asText(), said, serial);
                }
            }
            token = page.path("nextPageToken").asText();
        } while (!token.isEmpty());
        if (named == null ? isLikeSecret : named.path("sealed").asBoolean()) {
            throw new KeepCardException(said + " is sealed as a suspected state secret: hand it to the secrecy office");
        }
        String meant = spelt.size() == 1 ? spelt.get(0) : numbered;
        device = named == null ? meant : said;
        seenAtMs = page.path("nowUnixMs").asLong();
    }

    private static boolean resembles(String name, String said, String serial) {
        return outline(name).equals(outline(said)) || outline(name).equals(outline(serial));
    }

    /** Without width and case, which is how the cluster compares numbers. */
    private static String inCapitals(String name) {
        return Normalizer.normalize(name, Normalizer.Form.NFKC).toUpperCase(Locale.ROOT);
    }

    /** The form that all spellings of a name share. A dash counts: A-17 and A1-7 are two cameras. */
    private static String folded(String name) {
        return inCapitals(name)
                .replaceAll("[\\s\\p{Cf}·•‧∙⋅・]", "")
                .replaceAll("[\\[{〔【〖〘]", "(")
                .replaceAll("[\\]}〕】〗〙]", ")")
                .replaceAll("[‐-―−]", "-");
    }

    /** Letters and digits only, because the cluster also takes other spellings of a name. */
    private static String outline(String name) {
        return inCapitals(name).replaceAll("[^\\p{L}\\p{N}]", "");
    }
}

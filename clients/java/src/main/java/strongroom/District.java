package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.bouncycastle.util.encoders.Hex;

/**
 * The context's endpoints and the nodes that answers have named, and which of them are in the own district. Through
 * another district's node, footage would cross the lines between districts once more.
 */
final class District {
    /** Every answer names the nodes that take uploads, as "HOST:PORT DISTRICT_IN_HEX", with commas between them. */
    static final String HEADER = "strongroom-gateways";
    /** A list of this length may have left nodes out. */
    private static final int NODES_TOLD_MAX = 32;
    /** A node that gave no answer is not preferred for this long. */
    private static final long SILENT_NS = TimeUnit.MINUTES.toNanos(10);
    private static final Pattern ENTRY =
            Pattern.compile("((?:[A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+]):\\d{1,5}) (\\p{XDigit}*)");

    private final Context context;
    private final Map<String, Long> silentSinceNs = new ConcurrentHashMap<>();
    private volatile List<String> endpoints;
    private volatile List<String> near = Collections.emptyList();
    private boolean hasWarned;

    District(Context context) {
        this.context = context;
        this.endpoints = new ArrayList<>(new LinkedHashSet<>(context.endpoints));
    }

    synchronized void noteTold(String told) {
        if (told == null || told.isEmpty()) {
            return;
        }
        String ownHex = context.district == null ? null : Hex.toHexString(context.district.getBytes(UTF_8));
        List<String> named = new ArrayList<>();
        List<String> own = new ArrayList<>();
        for (String one : told.split(",")) {
            Matcher entry = ENTRY.matcher(one);
            if (entry.matches() && named.size() < NODES_TOLD_MAX) {
                named.add(entry.group(1));
                if (entry.group(2).equals(ownHex)) {
                    own.add(entry.group(1));
                }
            }
        }
        if (!context.onlyEndpoints) {
            learn(named);
        }
        near = own.stream().filter(endpoints::contains).collect(Collectors.toList());
        boolean isUnknown = ownHex != null && own.isEmpty() && named.size() < NODES_TOLD_MAX;
        if (isUnknown && !hasWarned) {
            Logger.getLogger("strongroom")
                    .warning("no node of district " + context.district + " answers: check `district` in context.toml");
        }
        hasWarned = isUnknown;
    }

    /** A node that is cut off names only itself, so those that were named before stay, as far as there is room. */
    private void learn(List<String> named) {
        Set<String> known = new LinkedHashSet<>(context.endpoints);
        known.addAll(named);
        known.addAll(endpoints);
        endpoints = known.stream().limit(context.endpoints.size() + 2L * NODES_TOLD_MAX).collect(Collectors.toList());
    }

    void noteSilence(String endpoint) {
        silentSinceNs.put(endpoint, System.nanoTime());
    }

    String following(String endpoint) {
        List<String> all = endpoints;
        List<String> own =
                context.endpoints.stream().filter(one -> !silentSinceNs.containsKey(one)).collect(Collectors.toList());
        // A learned node that is silent is the sign of a firewall, and each further one would cost a timeout.
        if (!own.isEmpty() && !context.endpoints.containsAll(silentSinceNs.keySet())) {
            all = own;
        }
        return all.get((all.indexOf(endpoint) + 1) % all.size());
    }

    /** {@code endpoint}, unless it is of another district and the own one has a node that is worth a try. */
    String nearest(String endpoint, Set<String> tried) {
        silentSinceNs.values().removeIf(sinceNs -> System.nanoTime() - sinceNs >= SILENT_NS);
        List<String> able = near.stream()
                .filter(one -> !tried.contains(one) && !silentSinceNs.containsKey(one))
                .collect(Collectors.toList());
        if (able.isEmpty() || able.contains(endpoint)) {
            return endpoint;
        }
        // Chance spreads the docks of a district over its nodes.
        return able.get(ThreadLocalRandom.current().nextInt(able.size()));
    }
}

package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.bouncycastle.util.encoders.Hex;

/**
 * The context's endpoints in its own district, by their index. Through another district's node, footage would cross
 * the lines between districts once more. Nodes that the context does not list may be behind a firewall.
 */
final class District {
    /** Every answer names the nodes that take uploads, as "HOST:PORT DISTRICT_IN_HEX", with commas between them. */
    static final String HEADER = "strongroom-gateways";
    /** A list of this length may have left nodes out. */
    private static final int NODES_TOLD_MAX = 32;
    /** A node that gave no answer is not preferred for this long. */
    private static final long SILENT_NS = TimeUnit.MINUTES.toNanos(10);

    private final Context context;
    private final Map<Integer, Long> silentSinceNs = new ConcurrentHashMap<>();
    private volatile List<Integer> near = Collections.emptyList();
    private volatile boolean isChecked;

    District(Context context) {
        this.context = context;
    }

    void noteTold(String told) {
        if (told == null || context.district == null) {
            return;
        }
        List<String> nodes = Arrays.asList(told.split(","));
        String nameHex = Hex.toHexString(context.district.getBytes(UTF_8));
        boolean isKnown = nodes.stream().anyMatch(one -> one.endsWith(" " + nameHex));
        if (!isChecked && !isKnown && !told.isEmpty() && nodes.size() < NODES_TOLD_MAX) {
            Logger.getLogger("strongroom")
                    .warning("no node of district " + context.district + " answers: check `district` in context.toml");
        }
        isChecked = true;
        near = IntStream.range(0, context.endpoints.size())
                .filter(turn -> nodes.contains(context.endpoints.get(turn) + " " + nameHex))
                .boxed()
                .collect(Collectors.toList());
    }

    void noteSilence(int turn) {
        silentSinceNs.put(turn, System.nanoTime());
    }

    /** {@code turn}, unless it is of another district and the own one has a node that is worth a try. */
    int nearest(int turn, Set<Integer> tried) {
        silentSinceNs.values().removeIf(sinceNs -> System.nanoTime() - sinceNs >= SILENT_NS);
        List<Integer> able = near.stream()
                .filter(one -> !tried.contains(one) && !silentSinceNs.containsKey(one))
                .collect(Collectors.toList());
        if (able.isEmpty() || able.contains(turn)) {
            return turn;
        }
        // Chance spreads the docks of a district over its nodes.
        return able.get(ThreadLocalRandom.current().nextInt(able.size()));
    }
}

package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.UnverifiedException.require;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.bouncycastle.math.ec.rfc8032.Ed25519;
import org.bouncycastle.util.encoders.Hex;

/** A C2SP tlog-policy: the keys of the log, its voters and its witnesses, and how many must sign a checkpoint. */
final class Policy {
    private Policy() {}

    /** The body is a checkpoint's origin, size and root. Each signature is a line of its note. */
    static void checkSigned(String policy, String body, List<String> signatures) throws UnverifiedException {
        boolean hasLogSigned = false;
        boolean hasQuorum = false;
        Set<String> agreed = new HashSet<>();
        Set<String> cosigners = new TreeSet<>();
        for (String line : policy.split("\n")) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "log":
                    String origin = words[1].split("\\+")[0];
                    hasLogSigned = body.startsWith(origin + "\n") && hasSigned(words[1], body, signatures);
                    break;
                case "witness":
                    if (hasSigned(words[2], body, signatures)) {
                        cosigners.add(words[1]);
                        agreed.add(words[1]);
                    }
                    break;
                case "group":
                    List<String> members = Arrays.asList(words).subList(3, words.length);
                    if (members.stream().filter(agreed::contains).count() >= needed(words[2], members)) {
                        agreed.add(words[1]);
                    }
                    break;
                case "quorum":
                    hasQuorum = agreed.contains(words[1]);
                    break;
                default:
                    throw new UnverifiedException("the policy has the unknown line " + line);
            }
        }
        require(hasLogSigned, "the log has not signed the checkpoint");
        require(hasQuorum, "too few voters or witnesses have cosigned the checkpoint");
        // The log's line comes first, and the last line feed leaves an empty one.
        boolean isInOrder = signatures.size() == cosigners.size() + 2 && signatures.get(cosigners.size() + 1).isEmpty();
        int index = 1;
        for (String name : cosigners) {
            isInOrder = isInOrder && signatures.get(index++).startsWith("\u2014 " + name + " ");
        }
        require(isInOrder, "a signature is unknown, repeated or out of order");
    }

    private static int needed(String threshold, List<String> members) {
        return threshold.equals("any") ? 1 : threshold.equals("all") ? members.size() : Integer.parseInt(threshold);
    }

    /** A verifier key is NAME+ID+BASE64, of a byte for its kind and the key. */
    private static boolean hasSigned(String verifierKey, String body, List<String> signatures)
            throws UnverifiedException {
        String[] parts = verifierKey.split("\\+", 3);
        String start = "\u2014 " + parts[0] + " ";
        String line = signatures.stream().filter(it -> it.startsWith(start)).findFirst().orElse(null);
        if (line == null) {
            return false;
        }
        byte[] key = Base64.getDecoder().decode(parts[2]);
        // The log's line has the key's id and the signature. A cosigner's has its time between them.
        byte[] signed = Spelling.base64(line.substring(start.length()));
        boolean isCosigner = key[0] == 4;
        require(signed.length == (isCosigner ? 76 : 68), "the signature of " + parts[0] + " is malformed");
        require(Hex.toHexString(signed, 0, 4).equals(parts[1]), "the signature of " + parts[0] + " names another key");
        String text = isCosigner ? "cosignature/v1\ntime " + ByteBuffer.wrap(signed).getLong(4) + "\n" + body : body;

        byte[] message = text.getBytes(UTF_8);
        boolean isValid = Ed25519.verify(signed, signed.length - 64, key, 1, message, 0, message.length);
        require(isValid, "the signature of " + parts[0] + " is not valid");
        return true;
    }
}

package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;

/** Proves a record of the ledger: trusted policy, checkpoint, leaf, record. docs/formats.md has the formats. */
final class Ledger {
    private static final ObjectMapper CBOR = new ObjectMapper(new CBORFactory());
    /** Changes of voters, keys and witnesses. The voters before a restore do not cosign it, so trust ends there. */
    private static final List<Integer> POLICY_ACTS = Arrays.asList(185, 273, 400);
    private static final int POLICY_FACT = 38;
    private static final String UNTRUSTED =
            "the receipt's policy is not a trusted one; get the output of `strongroom ledger policy --history`";

    private Ledger() {}

    /**
     * Returns [time, stamp, act, reason of a refusal, rule, items, facts]. Each change of policy is proved under the
     * policy before it, back to one of {@code policies}.
     */
    static JsonNode trustedRecord(JsonNode receipt, String policies) throws IOException {
        List<String> trusted = Arrays.asList(policies.replace("\r\n", "\n").trim().split("\n\n+"));
        String policy = receipt.path("tlog_policy").asText();
        for (int index = receipt.path("voter_changes").size() - 1; !trusted.contains(policy.trim()); index--) {
            require(index >= 0, UNTRUSTED);
            JsonNode change = receipt.path("voter_changes").path(index);
            JsonNode record = CBOR.readValue(base64(change.path("record").asText()), JsonNode.class);
            require(POLICY_ACTS.contains(record.path(2).asInt()), UNTRUSTED);
            byte[] next = fact(proved(change), POLICY_FACT).binaryValue();
            require(Arrays.equals(next, Sha256.of(policy.getBytes(UTF_8))), UNTRUSTED);
            policy = change.path("tlog_policy").asText();
        }
        return proved(receipt);
    }

    /** A fact is [kind, [value]]. */
    static JsonNode fact(JsonNode record, int number) {
        return record.path(6).path(Integer.toString(number)).path(1).path(0);
    }

    private static JsonNode proved(JsonNode evidence) throws IOException {
        // A C2SP tlog-proof has three paragraphs: the path, the checkpoint and its signatures.
        String[] proof = evidence.path("tlog_proof").asText().split("\n\n", 3);
        List<String> lines = Arrays.asList(proof[0].replaceFirst("\nextra .*", "").split("\n"));
        require(lines.get(0).equals("c2sp.org/tlog-proof@v1"), "the proof is of an unknown format");
        Policy.checkSigned(evidence.path("tlog_policy").asText(), proof[1] + "\n", Arrays.asList(proof[2].split("\n")));

        String[] checkpoint = proof[1].split("\n");
        byte[] leaf = base64(evidence.path("leaf").asText());
        long index = Long.parseLong(lines.get(1).replace("index ", ""));
        byte[] root = rootOf(leaf, index, Long.parseLong(checkpoint[1]), lines.listIterator(2));
        require(Arrays.equals(root, base64(checkpoint[2])), "the leaf is not in the signed tree");

        byte[] bytes = base64(evidence.path("record").asText());
        byte[] salt = base64(evidence.path("salt").asText());
        byte[] length = ByteBuffer.allocate(Long.BYTES).putLong(bytes.length).array();
        byte[] commitment = Sha256.of("strongroom record v1".getBytes(UTF_8), salt, length, bytes);
        // With a salt of another length, the same bytes could be cut into another record.
        require(salt.length == 32 && Arrays.equals(commitment, CBOR.readTree(leaf).path(2).binaryValue()),
                "the record is not the one in the leaf");
        JsonNode record = CBOR.readTree(bytes);
        require(record.path(3).isNull(), "the record is a refusal");
        return record;
    }

    /** Follows an inclusion proof of RFC 6962, or returns null. The last node of a level may have no sibling. */
    private static byte[] rootOf(byte[] leaf, long index, long size, Iterator<String> siblings) {
        byte[] node = Sha256.of(new byte[] {0}, leaf);
        for (long at = index, last = size - 1; last > 0; at /= 2, last /= 2) {
            if (at % 2 == 0 && at == last) {
                continue;
            }
            if (!siblings.hasNext()) {
                return null;
            }
            byte[] sibling = base64(siblings.next());
            node = at % 2 == 0 ? Sha256.of(new byte[] {1}, node, sibling) : Sha256.of(new byte[] {1}, sibling, node);
        }
        return index >= 0 && index < size && !siblings.hasNext() ? node : null;
    }

    private static byte[] base64(String text) {
        return Base64.getDecoder().decode(text);
    }
}

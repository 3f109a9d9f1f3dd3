package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.Spelling.base64;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.BinaryNode;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;

/** Proves a record of the ledger: trusted policy, checkpoint, leaf, record. docs/formats.md has the formats. */
final class Ledger {
    private static final ObjectMapper CBOR = new ObjectMapper(new CBORFactory());
    /** Changes of voters, keys and witnesses. The voters before a restore do not cosign it, so trust ends there. */
    private static final List<Integer> POLICY_ACTS = Arrays.asList(185, 273, 400);
    private static final int ACT_SEAL = 4, ACT_RESTORE = 247;
    private static final int POLICY_FACT = 38;
    private static final String BROKEN = "the receipt's changes of policy form no chain";
    private static final String UNTRUSTED =
            "the receipt's policy is not a trusted one; get the output of `strongroom ledger policy --history`";

    private Ledger() {}

    /**
     * Returns [time, stamp, act, reason of a refusal, rule, items, facts]. Each change of policy is proved under the
     * policy before it, back to one of {@code policies}.
     */
    static JsonNode trustedSeal(JsonNode receipt, String policies) throws IOException {
        List<String> trusted = Arrays.asList((policies.replace("\r\n", "\n").trim() + "\n").split("(?<=\n)\n+"));
        String policy = receipt.path("tlog_policy").asText();
        List<String> chain = new ArrayList<>(Arrays.asList(policy));
        boolean isTrusted = trusted.contains(policy);
        long laterSeq = Long.MAX_VALUE;
        // A court checks the whole chain, so the changes before a trusted policy must hold too.
        for (int index = receipt.path("voter_changes").size() - 1; index >= 0; index--) {
            JsonNode change = receipt.path("voter_changes").path(index);
            int act = decoded(change, "record").path(2).asInt();
            require(isTrusted || POLICY_ACTS.contains(act), UNTRUSTED);
            JsonNode record = proved(change, act == ACT_RESTORE ? policy : change.path("tlog_policy").asText());
            long seq = decoded(change, "leaf").path(0).asLong();
            require(names(record, policy) && seq < laterSeq, isTrusted ? BROKEN : UNTRUSTED);
            policy = change.path("tlog_policy").asText();
            laterSeq = seq;
            isTrusted |= trusted.contains(policy);
            chain.add(policy);
        }
        require(isTrusted, UNTRUSTED);
        JsonNode seal = proved(receipt, chain.get(0));
        require(seal.path(2).asInt() == ACT_SEAL, "the record is no seal");
        require(chain.stream().anyMatch(one -> names(seal, one)), BROKEN);
        return seal;
    }

    /** A fact is [kind, [value]]. */
    static JsonNode fact(JsonNode record, int number) {
        return record.path(6).path(Integer.toString(number)).path(1).path(0);
    }

    private static JsonNode proved(JsonNode evidence, String policy) throws IOException {
        // A C2SP tlog-proof has three paragraphs: the path, the checkpoint and its signatures.
        String[] proof = evidence.path("tlog_proof").asText().split("\n\n", 3);
        String extra = "@v1\nextra " + evidence.path("leaf").asText() + "\n";
        List<String> lines = Arrays.asList(proof[0].replace(extra, "@v1\n").split("\n"));
        require(lines.get(0).equals("c2sp.org/tlog-proof@v1"), "the proof is of an unknown format");
        Policy.checkSigned(policy, proof[1] + "\n", Arrays.asList(proof[2].split("\n", -1)));

        String[] checkpoint = proof[1].split("\n");
        byte[] leaf = base64(evidence.path("leaf").asText());
        long index = decoded(evidence, "leaf").path(0).asLong();
        require(lines.get(1).equals("index " + index), "the proof is of another leaf");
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

    private static boolean names(JsonNode record, String policy) {
        return new BinaryNode(Sha256.of(policy.getBytes(UTF_8))).equals(fact(record, POLICY_FACT));
    }

    private static JsonNode decoded(JsonNode evidence, String name) throws IOException {
        return CBOR.readValue(base64(evidence.path(name).asText()), JsonNode.class);
    }
}

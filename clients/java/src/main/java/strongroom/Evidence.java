package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.Spelling.base64;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;

/** Proves a record of the ledger under one policy: checkpoint, leaf, record. docs/formats.md has the formats. */
final class Evidence {
    final byte[] record;
    private final byte[] salt;
    private final byte[] leaf;
    private final String proof;

    Evidence(byte[] record, byte[] salt, byte[] leaf, String proof) {
        this.record = record;
        this.salt = salt;
        this.leaf = leaf;
        this.proof = proof;
    }

    /** From the fields of a receipt, or of one of its changes. */
    static Evidence in(JsonNode form) {
        return new Evidence(
                base64(form.path("record").asText()),
                base64(form.path("salt").asText()),
                base64(form.path("leaf").asText()),
                form.path("tlog_proof").asText());
    }

    long seq() throws IOException {
        return Ledger.decoded(leaf).path(0).asLong();
    }

    /** Returns [time, stamp, act, reason of a refusal, rule, items, facts]. */
    JsonNode provedUnder(String policy) throws IOException {
        // A C2SP tlog-proof has three paragraphs: the path, the checkpoint and its signatures.
        String[] parts = proof.split("\n\n", 3);
        String extra = "@v1\nextra " + Base64.getEncoder().encodeToString(leaf) + "\n";
        List<String> lines = Arrays.asList(parts[0].replace(extra, "@v1\n").split("\n"));
        require(lines.get(0).equals("c2sp.org/tlog-proof@v1"), "the proof is malformed, or of an unknown format");
        Policy.checkSigned(policy, parts[1] + "\n", Arrays.asList(parts[2].split("\n", -1)));

        String[] checkpoint = parts[1].split("\n");
        require(lines.get(1).equals("index " + seq()), "the proof is of another leaf");
        byte[] root = rootOf(leaf, seq(), Long.parseLong(checkpoint[1]), lines.listIterator(2));
        require(Arrays.equals(root, base64(checkpoint[2])), "the leaf is not in the signed tree");

        byte[] length = ByteBuffer.allocate(Long.BYTES).putLong(record.length).array();
        byte[] commitment = Sha256.of("strongroom record v1".getBytes(UTF_8), salt, length, record);
        // With a salt of another length, the same bytes could be cut into another record.
        require(salt.length == 32 && Arrays.equals(commitment, Ledger.decoded(leaf).path(2).binaryValue()),
                "the record is not the one in the leaf");
        JsonNode proved = Ledger.decoded(record);
        require(proved.path(3).isNull(), "the record is a refusal");
        return proved;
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
}

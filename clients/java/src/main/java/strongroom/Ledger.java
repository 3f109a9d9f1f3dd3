package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.BinaryNode;
import com.fasterxml.jackson.dataformat.cbor.CBORFactory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Follows a receipt's changes of policy from a trusted policy to its seal. */
final class Ledger {
    private static final ObjectMapper CBOR = new ObjectMapper(new CBORFactory());
    private static final int ACT_SEAL = 4, ACT_RESTORE = 247;
    /** Changes of voters, keys and witnesses, and a restore. Trust ends at an act of a later release. */
    private static final List<Integer> POLICY_ACTS = Arrays.asList(185, 273, 400, ACT_RESTORE);
    private static final int POLICY_FACT = 38;
    private static final String BROKEN = "the receipt's changes of policy form no chain";
    private static final String UNTRUSTED =
            "the receipt's policy is not a trusted one; get the output of `strongroom ledger policy --history`";

    private Ledger() {}

    /**
     * Returns [time, stamp, act, reason of a refusal, rule, items, facts]. Each change of policy is proved under the
     * policy before it, and a restore by its order, back to one of {@code policies}.
     */
    static JsonNode trustedSeal(JsonNode receipt, String policies) throws IOException {
        List<String> trusted = Arrays.asList((Text.plain(policies).trim() + "\n").split("(?<=\n)\n+"));
        String policy = receipt.path("tlog_policy").asText();
        List<String> chain = new ArrayList<>(Arrays.asList(policy));
        boolean isTrusted = trusted.contains(policy);
        long laterSeq = Long.MAX_VALUE;
        // A court checks the whole chain, so the changes before a trusted policy must hold too.
        for (int index = receipt.path("voter_changes").size() - 1; index >= 0; index--) {
            JsonNode change = receipt.path("voter_changes").path(index);
            Evidence evidence = Evidence.in(change);
            String before = change.path("tlog_policy").asText();
            int act = decoded(evidence.record).path(2).asInt();
            require(isTrusted || POLICY_ACTS.contains(act), UNTRUSTED);
            JsonNode record = evidence.provedUnder(act == ACT_RESTORE ? policy : before);
            require(names(record, policy) && evidence.seq() < laterSeq, isTrusted ? BROKEN : UNTRUSTED);
            if (act == ACT_RESTORE) {
                Restore.checkOrder(record, before, policy);
            }
            policy = before;
            laterSeq = evidence.seq();
            isTrusted |= trusted.contains(policy);
            chain.add(policy);
        }
        require(isTrusted, UNTRUSTED);
        JsonNode seal = Evidence.in(receipt).provedUnder(chain.get(0));
        require(seal.path(2).asInt() == ACT_SEAL, "the record is no seal");
        require(chain.stream().anyMatch(one -> names(seal, one)), BROKEN);
        return seal;
    }

    /** A fact is [kind, [value]]. */
    static JsonNode fact(JsonNode record, int number) {
        return record.path(6).path(Integer.toString(number)).path(1).path(0);
    }

    static JsonNode decoded(byte[] cbor) throws IOException {
        return CBOR.readValue(cbor, JsonNode.class);
    }

    static byte[] bytes(JsonNode value) throws IOException {
        require(value.isBinary(), "the receipt is malformed: a record lacks a field");
        return value.binaryValue();
    }

    private static boolean names(JsonNode record, String policy) {
        return new BinaryNode(Sha256.of(policy.getBytes(UTF_8))).equals(fact(record, POLICY_FACT));
    }
}

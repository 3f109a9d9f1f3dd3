package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;
import static strongroom.Ledger.bytes;
import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.bouncycastle.math.ec.rfc8032.Ed25519;
import org.bouncycastle.util.encoders.Hex;

/** Checks the order of a restore. The earlier voters cannot cosign it, so two people whom they knew sign it. */
final class Restore {
    private static final int ACT_REGISTER = 20, ACT_ROTATE = 21;
    /** The numbers of a record's facts. */
    private static final int UNIT = 5, ROLE = 16, PRINCIPAL = 19, KEY = 20, ORDER = 261;
    /** The fields of a plan. */
    private static final int PLAN_KEY = 0, NODE = 1, TERM = 2, ENTRY = 3, SIZE = 4, ROOT = 5, KNOWN = 6, VOTERS = 7,
            BEFORE = 8, POLICY = 9, REASON = 10;
    /** A newer key does not count, or one security officer could make up the second person. */
    private static final long KNOWN_MS = TimeUnit.DAYS.toMillis(30);
    /** What a public key in DER has before its own bytes (RFC 5480, RFC 8410). */
    private static final String ED25519 = "302a300506032b6570032100";
    private static final String P256 = "3059301306072a8648ce3d020106082a8648ce3d030107034200";
    private static final String P384 = "3076301006072a8648ce3d020106052b81040022036200";

    private static final class Person {
        String name;
        List<String> roles;
        byte[] key;
        /** Null for somebody whom the genesis file names. */
        Long sinceMs;
    }

    private Restore() {}

    /** {@code before} and {@code after} are the policies on both sides of the restore. */
    static void checkOrder(JsonNode restore, String before, String after) throws IOException {
        // An order is [plan, signatures, registrations].
        JsonNode order = Ledger.decoded(bytes(Ledger.fact(restore, ORDER)));
        JsonNode plan = order.path(0);
        // The new voters vouch for the record themselves, so only the signed order can say who they are.
        boolean isFromBefore = Arrays.equals(bytes(plan.path(BEFORE)), Sha256.of(before.getBytes(UTF_8)));
        boolean isToAfter = after.equals(plan.path(POLICY).textValue());
        require(isFromBefore && isToAfter, "the restore's order names another policy");

        Map<String, Person> people = peopleOf(provedRecords(order.path(2), before));
        String origin = before.split("\\+", 2)[0];
        String cluster = origin.substring(origin.lastIndexOf('/') + 1);
        Set<Person> signers = new HashSet<>();
        for (JsonNode signature : order.path(1)) {
            signers.add(signerOf(signature, people, textOf(plan, cluster, signature.path(2).asLong())));
        }
        require(signers.size() >= 2 && signers.stream().anyMatch(signer -> signer.roles.contains("security")),
                "the restore was not ordered by two people, one of them a security officer");
    }

    /** A registration is [record, salt, leaf, proof]. */
    private static List<JsonNode> provedRecords(JsonNode registrations, String policy) throws IOException {
        List<JsonNode> records = new ArrayList<>();
        long earlierSeq = -1;
        for (JsonNode one : registrations) {
            Evidence evidence =
                    new Evidence(bytes(one.path(0)), bytes(one.path(1)), bytes(one.path(2)), one.path(3).asText());
            records.add(evidence.provedUnder(policy));
            require(evidence.seq() > earlierSeq, "the registrations in the restore's order are out of order");
            earlierSeq = evidence.seq();
        }
        return records;
    }

    private static Map<String, Person> peopleOf(List<JsonNode> records) throws IOException {
        Map<String, Person> people = new TreeMap<>();
        for (JsonNode record : records) {
            String name = Ledger.fact(record, PRINCIPAL).textValue();
            if (name == null || !Ledger.fact(record, KEY).isBinary()) {
                continue;
            }
            int act = record.path(2).asInt();
            // A person of one unit decides nothing for the cluster.
            if (act == ACT_REGISTER && Ledger.fact(record, UNIT).isMissingNode()) {
                Person registered = new Person();
                registered.name = name;
                registered.roles = Arrays.asList(Ledger.fact(record, ROLE).asText().split(" "));
                people.put(name, registered);
            } else if (act != ACT_ROTATE || !people.containsKey(name)) {
                continue;
            }
            Person person = people.get(name);
            person.key = bytes(Ledger.fact(record, KEY));
            person.sinceMs = record.path(1).path(0).isTextual() ? Long.valueOf(record.path(0).asLong()) : null;
        }
        return people;
    }

    /** A signature is [public key, value, time]. */
    private static Person signerOf(JsonNode signature, Map<String, Person> people, byte[] text) throws IOException {
        byte[] publicKey = bytes(signature.path(0));
        byte[] key = Sha256.of(publicKey);
        Person signer = people.values().stream().filter(one -> Arrays.equals(one.key, key)).findFirst().orElse(null);
        require(signer != null && (signer.roles.contains("security") || signer.roles.contains("ops")),
                "a signer may not order a restore");
        require(signer.sinceMs == null || signature.path(2).asLong() >= signer.sinceMs + KNOWN_MS,
                "the key of " + signer.name + " was too new to order a restore");
        require(isSigned(publicKey, bytes(signature.path(1)), text), "a signature of the restore is not valid");
        return signer;
    }

    private static byte[] textOf(JsonNode plan, String cluster, long atMs) throws IOException {
        List<String> lines = new ArrayList<>(Arrays.asList(
                "strongroom assent v1",
                "cluster " + cluster,
                "key " + plan.path(PLAN_KEY).asText(),
                "time " + atMs,
                "act cluster.restore",
                "from n" + plan.path(NODE).asText(),
                "entry " + plan.path(TERM).asText() + "-" + plan.path(ENTRY).asText(),
                "records " + plan.path(SIZE).asText(),
                "root " + Hex.toHexString(bytes(plan.path(ROOT))),
                "missing " + Math.max(plan.path(KNOWN).asLong() - plan.path(SIZE).asLong(), 0)));
        plan.path(VOTERS).forEach(voter -> lines.add("voter n" + voter.asText()));
        lines.add("policy-before " + Hex.toHexString(bytes(plan.path(BEFORE))));
        lines.add("policy " + Hex.toHexString(Sha256.of(plan.path(POLICY).asText().getBytes(UTF_8))));
        lines.add("reason " + plan.path(REASON).asText());
        lines.replaceAll(line -> line.replaceAll("[\r\n]", " ") + "\n");
        return String.join("", lines).getBytes(UTF_8);
    }

    private static boolean isSigned(byte[] publicKey, byte[] value, byte[] text) {
        String kind = Hex.toHexString(publicKey);
        if (kind.startsWith(ED25519)) {
            return value.length == Ed25519.SIGNATURE_SIZE
                    && Ed25519.verify(value, 0, publicKey, ED25519.length() / 2, text, 0, text.length);
        }
        if (!kind.startsWith(P256) && !kind.startsWith(P384)) {
            return false;
        }
        try {
            Signature signature = Signature.getInstance(kind.startsWith(P256) ? "SHA256withECDSA" : "SHA384withECDSA");
            signature.initVerify(KeyFactory.getInstance("EC").generatePublic(new X509EncodedKeySpec(publicKey)));
            signature.update(text);
            return signature.verify(value);
        } catch (GeneralSecurityException malformed) {
            return false;
        }
    }
}

package strongroom;

import static strongroom.UnverifiedException.require;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.bouncycastle.util.encoders.Hex;

/** What a verified receipt proves. Digests are hex. Verifying needs no cluster. */
public final class Receipt {
    private static final int BYTES_MAX = 4 << 20;
    /** A person would read the first of two values, and a program the last. */
    private static final ObjectMapper STRICT = new ObjectMapper()
            .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
    private static final DateTimeFormatter IN_BEIJING =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSxxx").withZone(ZoneOffset.ofHours(8));
    /** The numbers of a record's facts. */
    private static final int SIZE_BYTES = 1, BLAKE3 = 2, SHA256 = 3, DEVICE = 4, UNIT = 5, FILE_NAME = 6,
            QUARANTINED = 12, CLUSTER = 30, TRIAL = 31, FINDINGS = 33, SEALED_AT = 35;

    public final String cluster;
    public final boolean trial;
    public final Id item;
    public final String fileName;
    public final long sizeBytes;
    public final String blake3;
    public final String sha256;
    public final String device;
    /** The register of devices decides it, so it need not be the dock's. */
    public final String unit;
    public final Instant sealedAt;
    public final boolean quarantined;
    public final List<String> findings;
    private final byte[] content;

    private Receipt(byte[] saved, String policies) throws IOException {
        JsonNode form = STRICT.readValue(Text.decode(saved), JsonNode.class);
        require(form != null && form.path("format").asText().equals("strongroom-receipt/1"),
                "this is no receipt of a known format");
        JsonNode record = Ledger.trustedSeal(form, policies);
        cluster = agreed(form, "cluster", Ledger.fact(record, CLUSTER));
        item = Id.of(agreed(form, "item", record.path(5).path(0)));
        fileName = agreed(form, "file_name", Ledger.fact(record, FILE_NAME));
        sizeBytes = Long.parseLong(agreed(form, "size_bytes", Ledger.fact(record, SIZE_BYTES)));
        blake3 = agreed(form, "blake3", Ledger.fact(record, BLAKE3));
        sha256 = agreed(form, "sha256", Ledger.fact(record, SHA256));
        device = agreed(form, "device", Ledger.fact(record, DEVICE));
        unit = agreed(form, "unit", Ledger.fact(record, UNIT));
        trial = Ledger.fact(record, TRIAL).asBoolean();
        require(form.path("trial").asText().equals(Boolean.toString(trial)), "trial differs from the record");
        sealedAt = Instant.ofEpochMilli(Ledger.fact(record, SEALED_AT).asLong());
        require(form.path("sealed_at").asText().equals(IN_BEIJING.format(sealedAt)),
                "sealed_at differs from the record");
        content = Spelling.receipt(form);
        require(STRICT.readTree(content).equals(form), "the receipt has other fields than it was issued with");
        quarantined = Ledger.fact(record, QUARANTINED).asBoolean();
        String found = Ledger.fact(record, FINDINGS).asText();
        findings = Collections.unmodifiableList(Arrays.asList(found.isEmpty() ? new String[0] : found.split(" ")));
    }

    /** {@code policies} is the text of a policy file from a source that you trust. */
    public static Receipt verify(byte[] content, String policies) throws UnverifiedException {
        require(content.length <= BYTES_MAX, "the receipt is larger than 4 MiB");
        try {
            return new Receipt(content, policies);
        } catch (UnverifiedException unverified) {
            throw unverified;
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException | DateTimeException malformed) {
            throw new UnverifiedException("the receipt is malformed: " + malformed.getMessage());
        }
    }

    /** Also compares a file with the receipt. */
    public static Receipt verify(byte[] content, String policies, Path file) throws IOException {
        Receipt receipt = verify(content, policies);
        require(receipt.isOf(Sha256.of(file)), "the file is not what was sealed");
        return receipt;
    }

    /** The receipt file as it was issued, however it was saved since. */
    public byte[] content() {
        return content.clone();
    }

    static Receipt ofItem(Context context, Id item, byte[] content) throws UnverifiedException {
        Receipt receipt = verify(content, context.policies);
        require(receipt.cluster.equals(context.cluster), "the receipt is of another cluster, " + receipt.cluster);
        require(receipt.item.equals(item), "the receipt is of another item than " + item);
        return receipt;
    }

    boolean isOf(byte[] digest) {
        return sha256.equals(Hex.toHexString(digest));
    }

    /** Nothing signs the fields that people read, so each must say what the record says. */
    private static String agreed(JsonNode form, String name, JsonNode fact) throws IOException {
        String sealed = fact.isBinary() ? Hex.toHexString(fact.binaryValue()) : fact.asText();
        require(sealed.equals(form.path(name).asText()), name + " differs from the record");
        return sealed;
    }
}

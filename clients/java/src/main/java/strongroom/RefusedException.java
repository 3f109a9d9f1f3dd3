package strongroom;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.Arrays;

/** The cluster said no. Decide by its reason: the sentences may be reworded in any release. */
public final class RefusedException extends IOException {
    private static final long serialVersionUID = 1;

    /** Such as {@code APPROVAL_MISSING}. */
    public final String reason;
    public final String remedy;
    public final String rule;
    final boolean isTemporary;

    RefusedException(JsonNode error) {
        super(error.path("message").asText());
        reason = error.path("reason").asText();
        remedy = error.path("remedy").asText();
        rule = error.path("rule").asText();
        // No other node would take an upload beyond a quota, and each refusal is a record.
        isTemporary = error.path("retry").asBoolean() && !reason.equals("QUOTA_EXCEEDED");
    }

    @Override
    public String getMessage() {
        return reason + ": " + super.getMessage() + (remedy.isEmpty() ? "" : "; remedy: " + remedy);
    }

    RefusedException explained(String outcome, String newRemedy) {
        RefusedException refusal = new RefusedException(Client.message()
                .put("message", super.getMessage() + "; " + outcome)
                .put("reason", reason)
                .put("remedy", newRemedy)
                .put("rule", rule));
        Arrays.stream(getSuppressed()).forEach(refusal::addSuppressed);
        return refusal;
    }

    static boolean is(IOException failure, String... reasons) {
        return failure instanceof RefusedException
                && Arrays.asList(reasons).contains(((RefusedException) failure).reason);
    }
}

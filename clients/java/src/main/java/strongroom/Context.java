package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;

/** Reads the context file. It knows the TOML that Strongroom writes there: tables, strings and lists of strings. */
final class Context {
    private static final String STRING = "\"(?:[^\"\\\\\n]|\\\\.)*+\"|'[^'\n]*'";
    private static final Pattern STRING_OR_COMMENT = Pattern.compile("(" + STRING + ")|#.*");
    private static final Pattern ENTRY = Pattern.compile(
            "\\s*(?:\\[(.+)]|([\\w-]+)\\s*=\\s*(" + STRING + "|\\[(?:[\\s,]|" + STRING + ")*+]))");
    private static final String KEYS =
            "cluster|endpoints|ca|policy|default-identity|server-name|district|identities\\..+\\.(certificate|key)";

    final String cluster;
    final List<String> endpoints;
    /** The name in the nodes' certificates, or null if that is each endpoint's host. */
    final String serverName;
    final String policies;
    final Identity identity;
    final SSLContext tls;
    private final Map<String, List<String>> settings = new HashMap<>();

    Context(Path file, String name) throws IOException {
        try {
            parse(text(file));
            cluster = Id.of(required("cluster").get(0)).toString();
            endpoints = required("endpoints");
            for (String endpoint : endpoints) {
                if (URI.create("https://" + endpoint).getPort() < 0) {
                    throw new IllegalArgumentException("endpoints must be a list of HOST:PORT");
                }
            }
            serverName = optional("server-name", null);
            policies = text(file.resolveSibling(required("policy").get(0)));
            identity = Identity.read(
                    file.resolveSibling(optional("identities." + name + ".certificate", "identities/" + name + ".pem")),
                    file.resolveSibling(optional("identities." + name + ".key", "identities/" + name + ".key")));
            tls = identity.tls(file.resolveSibling(required("ca").get(0)));
        } catch (GeneralSecurityException | IllegalArgumentException | JsonProcessingException wrong) {
            throw new IllegalArgumentException(
                    "the context file " + file + " cannot be used as " + name + ": " + wrong.getMessage(), wrong);
        }
    }

    private void parse(String toml) throws IOException {
        String text = STRING_OR_COMMENT.matcher(toml).replaceAll("$1").trim();
        Matcher entry = ENTRY.matcher(text);
        String table = "";
        for (int at = 0; at < text.length(); at = entry.end()) {
            if (!entry.region(at, text.length()).lookingAt()) {
                String line = text.substring(at).trim().split("\n")[0];
                throw new IllegalArgumentException("expected [table] or key = \"value\", found " + line);
            }
            if (entry.group(1) != null) {
                table = entry.group(1).replaceAll("[\"']", "").trim() + ".";
            } else if ((table + entry.group(2)).matches(KEYS)) {
                settings.put(table + entry.group(2), strings(entry.group(3)));
            } else {
                throw new IllegalArgumentException("unknown key " + table + entry.group(2));
            }
        }
    }

    private static List<String> strings(String value) throws IOException {
        List<String> strings = new ArrayList<>();
        for (Matcher found = STRING_OR_COMMENT.matcher(value); found.find(); ) {
            String quoted = found.group();
            strings.add(quoted.startsWith("'") ? quoted.replace("'", "") : Nodes.JSON.readTree(quoted).asText());
        }
        return strings;
    }

    private List<String> required(String key) {
        if (settings.getOrDefault(key, Collections.emptyList()).isEmpty()) {
            throw new IllegalArgumentException("it lacks '" + key + "': ask the cluster's operator for it");
        }
        return settings.get(key);
    }

    private String optional(String key, String otherwise) {
        return settings.containsKey(key) ? required(key).get(0) : otherwise;
    }

    private static String text(Path file) throws IOException {
        return new String(Files.readAllBytes(file), UTF_8).replace("\uFEFF", "");
    }
}

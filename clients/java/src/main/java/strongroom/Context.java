package strongroom;

import com.fasterxml.jackson.core.JsonProcessingException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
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

/** Reads the context file. It knows the TOML that Strongroom writes there: tables, strings, lists and booleans. */
final class Context {
    private static final Pattern STRING = Pattern.compile(Pasted.STRING);
    private static final Pattern SPACE = Pattern.compile("\\s*");
    private static final Pattern ENTRY = Pattern.compile(
            "(?:\\[(.+)]|([\\w-]+)\\s*=\\s*(true|false|" + Pasted.STRING
                    + "|\\[(?:[\\s,]|" + Pasted.STRING + ")*+]))\\s*");
    private static final String KEYS = "cluster|endpoints|ca|policy|default-identity|server-name|district"
            + "|identities\\..+\\.(certificate|key)";
    private static final String ONLY_ENDPOINTS = "only-endpoints";

    final String cluster;
    final List<String> endpoints;
    /** Whether no other address is ever called. */
    final boolean onlyEndpoints;
    /** The name in the certificates at the endpoints, or null if that is each endpoint's host. */
    final String serverName;
    /** The district whose nodes are asked first, or null. */
    final String district;
    final String policies;
    final Identity identity;
    final SSLContext tls;
    private final Map<String, List<String>> settings = new HashMap<>();

    Context(Path file, String name, String passphrase) throws IOException {
        String unusable = "the context file " + file + " cannot be used as " + name + ": ";
        String text = "";
        try {
            text = Text.decode(Files.readAllBytes(file));
            parse(Pasted.mended(text));
            cluster = Id.of(required("cluster").get(0)).toString();
            endpoints = required("endpoints");
            for (String endpoint : endpoints) {
                if (URI.create("https://" + endpoint).getPort() < 0) {
                    throw new IllegalArgumentException("endpoints must be a list of HOST:PORT");
                }
            }
            onlyEndpoints = optional(ONLY_ENDPOINTS, "false").equals("true");
            serverName = optionalName("server-name");
            district = optionalName("district");
            policies = Text.read(file.resolveSibling(required("policy").get(0)));
            identity = Identity.read(
                    file.resolveSibling(optional("identities." + name + ".certificate", "identities/" + name + ".pem")),
                    file.resolveSibling(optional("identities." + name + ".key", "identities/" + name + ".key")),
                    passphrase);
            tls = identity.tls(file.resolveSibling(required("ca").get(0)));
        } catch (GeneralSecurityException | IllegalArgumentException | JsonProcessingException wrong) {
            throw new IllegalArgumentException(unusable + wrong.getMessage() + Pasted.invisibleInQuotes(text), wrong);
        } catch (NoSuchFileException missing) {
            String remark = Pasted.invisibleInQuotes(text);
            if (!remark.isEmpty() && Pasted.INVISIBLE.matcher(missing.getFile()).find()) {
                throw new IllegalArgumentException(unusable + missing.getFile() + " is missing" + remark, missing);
            }
            throw missing;
        }
    }

    private void parse(String text) throws IOException {
        Matcher space = SPACE.matcher(text);
        Matcher entry = ENTRY.matcher(text);
        String table = "";
        for (int at = space.lookingAt() ? space.end() : 0; at < text.length(); at = entry.end()) {
            if (!entry.region(at, text.length()).lookingAt()) {
                throw new IllegalArgumentException("line " + Text.lineAt(text, at)
                        + ": expected [table] or key = \"value\", found " + text.substring(at).split("\n")[0]);
            }
            if (entry.group(1) != null) {
                table = entry.group(1).replaceAll("[\"']", "").trim() + ".";
            } else if ((table + entry.group(2)).equals(ONLY_ENDPOINTS)) {
                if (!entry.group(3).matches("true|false")) {
                    throw new IllegalArgumentException("only-endpoints must be true or false");
                }
                settings.put(ONLY_ENDPOINTS, Collections.singletonList(entry.group(3)));
            } else if ((table + entry.group(2)).matches(KEYS)) {
                settings.put(table + entry.group(2), strings(entry.group(3)));
            } else {
                throw new IllegalArgumentException("unknown key " + table + entry.group(2));
            }
        }
    }

    private static List<String> strings(String value) throws IOException {
        List<String> strings = new ArrayList<>();
        for (Matcher found = STRING.matcher(value); found.find(); ) {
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

    private String optionalName(String key) {
        String name = optional(key, null);
        // It would match no node, and nothing would say why.
        if (name != null && Pasted.INVISIBLE.matcher(name).find()) {
            throw new IllegalArgumentException(key + " is no name");
        }
        return name;
    }
}

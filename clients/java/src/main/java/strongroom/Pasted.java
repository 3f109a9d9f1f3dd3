package strongroom;

import java.text.Normalizer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What word processors and input methods put into TOML. Nothing between quotes is ever changed. */
final class Pasted {
    static final String STRING = "\"(?:[^\"\\\\\n]|\\\\.)*+\"|'[^'\n]*'";
    static final Pattern INVISIBLE = Pattern.compile("[\u00A0\u2000-\u200D\u202F\u205F\u2060\u3000\uFEFF]");
    private static final Pattern CURLY = Pattern.compile("[\u2018-\u201F\u300C-\u300F\uFF02\uFF07]");
    private static final Pattern TOKEN = Pattern.compile(
            "(?<string>" + STRING + ")|(?<comment>#.*)|(?<unclosed>[\"'].*)|\\P{ASCII}", Pattern.UNIX_LINES);

    private Pasted() {}

    /**
     * Makes comments, and invisible characters outside quotes, plain spaces. It refuses other characters, whose meaning
     * would be a guess.
     */
    static String mended(String toml) {
        StringBuffer mended = new StringBuffer();
        Matcher token = TOKEN.matcher(toml);
        while (token.find()) {
            if (token.group("string") != null) {
                token.appendReplacement(mended, "$0");
            } else if (token.group("comment") != null || INVISIBLE.matcher(token.group()).matches()) {
                token.appendReplacement(mended, " ");
            } else {
                int line = Text.lineAt(toml, token.start());
                throw new IllegalArgumentException("line " + line + " " + mistakeIn(token.group()));
            }
        }
        return token.appendTail(mended).toString();
    }

    /** A remark to add to an error, because nobody can see this cause. It is empty if there is none. */
    static String invisibleInQuotes(String toml) {
        for (Matcher token = TOKEN.matcher(toml); token.find(); ) {
            Matcher found = INVISIBLE.matcher(token.group());
            if (token.group("string") != null && found.find()) {
                return "; line " + Text.lineAt(toml, token.start()) + " has the invisible " + number(found.group())
                        + " inside quotes: delete it unless it is meant";
            }
        }
        return "";
    }

    private static String mistakeIn(String token) {
        Matcher curly = CURLY.matcher(token);
        if (curly.find()) {
            return "has " + named(curly.group()) + ": type a straight quote (\") in its place";
        }
        if (token.startsWith("\"") || token.startsWith("'")) {
            return "has a quote that is not closed: close it on the same line";
        }
        String usual = Normalizer.normalize(token, Normalizer.Form.NFKC);
        if (usual.matches("\\p{ASCII}+")) {
            return "has " + named(token) + ": type " + usual + " in its place";
        }
        return "has " + named(token) + " outside quotes: put the text in quotes, or begin a comment with #";
    }

    private static String named(String letter) {
        return letter + " (" + number(letter) + ")";
    }

    private static String number(String letter) {
        return String.format("U+%04X", letter.codePointAt(0));
    }
}

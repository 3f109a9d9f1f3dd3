package strongroom;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/** Reads text as Notepad, mail or PowerShell saved it, and never replaces a byte that it cannot read. */
final class Text {
    private Text() {}

    static String read(Path file) throws IOException {
        try {
            return decode(Files.readAllBytes(file));
        } catch (IllegalArgumentException wrong) {
            throw new IllegalArgumentException("in " + file.getFileName() + ", " + wrong.getMessage(), wrong);
        }
    }

    /** UTF-8, UTF-16 or GB18030, which includes GBK. The text has no byte order mark, and its lines end with LF. */
    static String decode(byte[] content) {
        int line = 1;
        for (Charset encoding : encodingsOf(content)) {
            CharBuffer letters = CharBuffer.allocate(content.length);
            boolean isWhole = encoding.newDecoder().decode(ByteBuffer.wrap(content), letters, true).isUnderflow();
            String text = plain(new String(letters.array(), 0, letters.position()));
            if (isWhole) {
                return text;
            }
            // The encoding that came farthest is likely the one that was meant.
            line = Math.max(line, lineAt(text, text.length()));
        }
        throw new IllegalArgumentException(
                "line " + line + " is not text in UTF-8, UTF-16 or GBK: save the file as UTF-8");
    }

    static String plain(String text) {
        return text.replaceFirst("^\uFEFF+", "").replaceAll("\r\r?\n|\r", "\n");
    }

    static int lineAt(String text, int offset) {
        return 1 + (int) text.chars().limit(offset).filter(letter -> letter == '\n').count();
    }

    private static List<Charset> encodingsOf(byte[] content) {
        String start = new String(content, 0, Math.min(3, content.length), ISO_8859_1);
        if (start.equals("\u00EF\u00BB\u00BF")) {
            return Collections.singletonList(UTF_8);
        }
        if (start.startsWith("\u00FE\u00FF") || start.startsWith("\0")) {
            return Collections.singletonList(UTF_16BE);
        }
        if (start.startsWith("\u00FF\u00FE") || start.startsWith("\0", 1)) {
            return Collections.singletonList(UTF_16LE);
        }
        // A runtime that was cut down may lack it.
        if (!Charset.isSupported("GB18030")) {
            return Collections.singletonList(UTF_8);
        }
        return Arrays.asList(UTF_8, Charset.forName("GB18030"));
    }
}

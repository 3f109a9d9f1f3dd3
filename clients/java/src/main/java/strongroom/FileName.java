package strongroom;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.file.Path;
import java.util.Arrays;

/** Reads a file's name as {@code strongroom ingest} does, whatever the locale. */
final class FileName {
    private FileName() {}

    /** Only a path's URI shows the bytes that the locale cannot decode. */
    static byte[] bytes(Path path) {
        String[] parts = path.toUri().toString().split("/");
        byte[] escaped = parts[parts.length - 1].getBytes(UTF_8);
        ByteArrayOutputStream name = new ByteArrayOutputStream();
        for (int at = 0; at < escaped.length; at += escaped[at] == '%' ? 3 : 1) {
            name.write(escaped[at] == '%' ? Integer.parseInt(new String(escaped, at + 1, 2, UTF_8), 16) : escaped[at]);
        }
        return name.toByteArray();
    }

    static boolean isUtf8(byte[] name) {
        return Arrays.equals(new String(name, UTF_8).getBytes(UTF_8), name);
    }

    /** GB18030 includes GBK. A name in neither encoding has its odd bytes as numbers, such as {@code %FF}. */
    static String readable(byte[] name) {
        try {
            return (isUtf8(name) ? UTF_8 : Charset.forName("GB18030")).newDecoder().decode(ByteBuffer.wrap(name)).toString();
        } catch (CharacterCodingException neither) {
            ByteBuffer left = ByteBuffer.wrap(name);
            CharBuffer text = CharBuffer.allocate(3 * name.length);
            CharsetDecoder decoder = UTF_8.newDecoder();
            while (decoder.decode(left, text, true).isError()) {
                text.put(String.format("%%%02X", left.get()));
            }
            return new String(text.array(), 0, text.position());
        }
    }
}

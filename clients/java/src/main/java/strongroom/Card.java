package strongroom;

import java.io.IOException;
import java.net.URI;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/** Finds the files on a card. */
public final class Card {
    private static final List<String> SYSTEM = Arrays.asList(".ds_store", ".fseventsd", ".spotlight-v100",
            ".temporaryitems", "desktop.ini", "indexervolumeguid", "system volume information", "thumbs.db");

    private Card() {}

    /** The regular files in all folders of a card, without system files. An unreadable folder is an exception. */
    public static List<Path> files(Path card) throws IOException {
        List<Path> files = new ArrayList<>();
        try (DirectoryStream<Path> folder = Files.newDirectoryStream(card, path -> !isSystem(path))) {
            for (Path path : folder) {
                BasicFileAttributes kind = Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
                if (kind.isDirectory()) {
                    files.addAll(files(path));
                } else if (kind.isRegularFile()) {
                    files.add(path);
                }
            }
        } catch (DirectoryIteratorException failure) {
            throw failure.getCause();
        }
        Collections.sort(files);
        return files;
    }

    private static boolean isSystem(Path path) {
        String name = path.getFileName().toString();
        if (name.startsWith("._")) {
            // ._A.MP4 holds what a Mac knows of A.MP4. The URI keeps bytes that the locale cannot decode.
            return Files.exists(Paths.get(URI.create(path.toUri().toString().replaceFirst("(.*/)\\._", "$1"))));
        }
        return SYSTEM.contains(name.toLowerCase(Locale.ROOT));
    }
}

package strongroom;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Arrays;
import java.util.List;

/** A file that was read whole for its digest. It notices if the file changes afterwards. */
final class Source {
    final Path path;
    final long sizeBytes;
    final byte[] sha256;
    private final List<Object> look;

    Source(Path path) throws IOException {
        this.path = path;
        look = look();
        sizeBytes = Files.size(path);
        sha256 = Sha256.of(path);
        checkUnchanged();
    }

    void checkUnchanged() throws IOException {
        if (!look().equals(look)) {
            throw changed();
        }
    }

    KeepCardException changed() {
        return new KeepCardException(path + " has changed since it was first read: dock the camera again");
    }

    private List<Object> look() throws IOException {
        // A link on a card could lead to the dock's own files, such as its key.
        BasicFileAttributes file = Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        if (!file.isRegularFile()) {
            throw new IOException(path + " is not a regular file: leave folders and links out of the recordings");
        }
        boolean isUnix = path.getFileSystem().supportedFileAttributeViews().contains("unix");
        Object changedAt = isUnix ? Files.getAttribute(path, "unix:ctime") : file.creationTime();
        return Arrays.asList(file.fileKey(), file.size(), file.lastModifiedTime(), changedAt);
    }
}
